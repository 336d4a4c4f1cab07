// Adapts the number of concurrent test processes to the load: more while they mostly wait, fewer while they compute.
import { availableParallelism, cpus } from 'node:os'

/** How many more jobs than usual may run while CPUs are idle. */
const EXTRA_JOBS_MAX = 3
/** Long enough for a job that has just started to show what it needs. */
const SAMPLE_MS = 2000
/** Below this share of busy CPU time there is room for another job. */
const BUSY_SHARE_MAX = 0.85

/** CPU time that the machine has spent, in milliseconds. Low-priority processes yield to others, and do not count. */
const machineBusyMs = () => cpus().reduce((sum, { times }) => sum + times.user + times.sys + times.irq, 0)

/**
 * Runs jobs in their order.
 *
 * @param jobs `{ run, concurrency }`: a job starts when fewer than `concurrency` run, or earlier while CPUs are idle
 */
export async function runJobs(jobs) {
  const running = new Set()
  for (const { run, concurrency } of jobs) {
    while (running.size >= concurrency) {
      const wasIdle = await sample(running)
      if (wasIdle && running.size < concurrency + EXTRA_JOBS_MAX) break
    }
    const job = run().then(() => running.delete(job))
    running.add(job)
  }
  await Promise.all(running)
}

/** Waits until a job finishes, or for one sample. @returns whether a whole sample found idle CPUs */
async function sample(running) {
  const beforeMs = machineBusyMs()
  let timer
  const isWhole = await Promise.race([
    new Promise((resolve) => (timer = setTimeout(resolve, SAMPLE_MS, true))),
    Promise.race(running).then(() => false),
  ])
  clearTimeout(timer)
  return isWhole && machineBusyMs() - beforeMs < BUSY_SHARE_MAX * SAMPLE_MS * availableParallelism()
}
