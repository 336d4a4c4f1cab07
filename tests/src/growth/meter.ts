// Preloaded into a member. Each connection to GROWTH_METER_PORT receives the work of the main thread since the previous one.
import { Session } from 'node:inspector/promises'
import { createServer } from 'node:net'
import { performance } from 'node:perf_hooks'
import { isMainThread } from 'node:worker_threads'

export interface Work {
  /** The calls and blocks of JavaScript that have run, as V8's coverage counts them. It does not see inside built-in functions. */
  readonly steps: number
  readonly busyMs: number
  /** The longest time for which the event loop did not turn. */
  readonly heldMs: number
}

async function countSteps(): Promise<() => Promise<Work>> {
  const session = new Session()
  session.connect()
  await session.post('Profiler.enable')
  await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true })
  return async () => {
    const { result } = await session.post('Profiler.takePreciseCoverage')
    const blocks = result.flatMap(({ functions }) => functions.flatMap(({ ranges }) => ranges))
    return { steps: blocks.reduce((sum, { count }) => sum + count, 0), busyMs: 0, heldMs: 0 }
  }
}

function measureTime(): () => Promise<Work> {
  let since = performance.eventLoopUtilization()
  let turnedMs = performance.now()
  let heldMs = 0
  const turn = (): void => {
    heldMs = Math.max(heldMs, performance.now() - turnedMs)
    turnedMs = performance.now()
  }
  setInterval(turn, 1).unref()
  return () => {
    turn()
    const work = { steps: 0, busyMs: performance.eventLoopUtilization(since).active, heldMs }
    since = performance.eventLoopUtilization()
    heldMs = 0
    return Promise.resolve(work)
  }
}

if (isMainThread) {
  const take = process.env['GROWTH_METER'] === 'steps' ? await countSteps() : measureTime()
  createServer((socket) => void take().then((work) => socket.end(JSON.stringify(work))))
    .listen(Number(process.env['GROWTH_METER_PORT']), '127.0.0.1')
    .unref()
}
