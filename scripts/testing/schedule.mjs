// Adapts the number of concurrent test processes to the load: more while they mostly wait, fewer while they compute.
import { cpus } from 'node:os'

/** How many more jobs than usual may run while CPUs are idle. A job outlasts the pause that admitted it, and then slows the others. */
const EXTRA_JOBS_MAX = 1
/** Long enough for a job that has just started to show what it needs. */
const SAMPLE_MS = 2000
/** With this many CPUs idle there is room for another job. */
const IDLE_CPUS_MIN = 0.5

/** CPU time that the machine has had to spare, in milliseconds. Low-priority processes yield to others, so theirs counts. */
const machineIdleMs = () => cpus().reduce((sum, { times }) => sum + times.idle + times.nice, 0)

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
  const beforeMs = machineIdleMs()
  let timer
  const isWhole = await Promise.race([
    new Promise((resolve) => (timer = setTimeout(resolve, SAMPLE_MS, true))),
    Promise.race(running).then(() => false),
  ])
  clearTimeout(timer)
  return isWhole && machineIdleMs() - beforeMs >= IDLE_CPUS_MIN * SAMPLE_MS
}
