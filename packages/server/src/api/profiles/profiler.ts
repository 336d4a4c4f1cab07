/**
 * Profiles the main thread for `--enable-pprof`. This directory is a bundle of its own, and loading it starts the
 * sampling of allocations. V8 has one such sampler per thread, so the members of a process share this module's state.
 */
import { Session } from 'node:inspector/promises'
import { encodeProfile } from './pprof-format.ts'

/** Go's intervals. */
const CPU_INTERVAL_MICROS = 10_000
const HEAP_INTERVAL_BYTES = 512 * 1024

// A session within the process opens no debugging port.
const session = new Session()
session.connect()
const sampleHeap = (): Promise<void> =>
  session.post('HeapProfiler.startSampling', { samplingInterval: HEAP_INTERVAL_BYTES })
void sampleHeap()
let isProfilingCpu = false

/** Samples the stack while `wait` runs. @returns undefined at once if another CPU profile is in progress */
export async function cpuProfile(wait: () => Promise<unknown>): Promise<Buffer | undefined> {
  if (isProfilingCpu) return undefined
  isProfilingCpu = true
  try {
    await session.post('Profiler.enable')
    await session.post('Profiler.setSamplingInterval', { interval: CPU_INTERVAL_MICROS })
    await session.post('Profiler.start')
    await wait()
    const { nodes, startTime, endTime } = (await session.post('Profiler.stop')).profile
    const byId = new Map(nodes.map((node) => [node.id, node]))
    return await encodeProfile({
      root: nodes[0]!,
      childrenOf: ({ children = [] }) => children.map((id) => byId.get(id)!),
      costOf: ({ callFrame, hitCount = 0 }) =>
        callFrame.functionName === '(idle)' ? 0 : hitCount * CPU_INTERVAL_MICROS * 1000,
      type: 'cpu',
      unit: 'nanoseconds',
      durationMs: (endTime - startTime) / 1000,
    })
  } finally {
    isProfilingCpu = false
    await session.post('Profiler.disable')
  }
}

/** The objects on the JavaScript heap, by the stack that allocated them. */
export async function heapProfile(): Promise<Buffer> {
  // A debugger, or an application that embeds the member, may have stopped the sampler. If not, this has no effect.
  await sampleHeap()
  const { profile } = await session.post('HeapProfiler.getSamplingProfile')
  return encodeProfile({
    root: profile.head,
    childrenOf: ({ children }) => children,
    costOf: ({ selfSize }) => selfSize,
    type: 'inuse_space',
    unit: 'bytes',
    durationMs: 0,
  })
}
