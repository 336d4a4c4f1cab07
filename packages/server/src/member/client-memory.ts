import { getHeapStatistics } from 'node:v8'
import { MemoryBudget } from '@etcd-ts/grpc'
import { type Barrier, type Clock, MemoryPressure, memoryLimitBytes } from '@etcd-ts/platform'
import type { Logger } from '../common/log/index.ts'
import type { Counters } from '../common/metrics/index.ts'

/** The budget has room for at least this many requests of the maximum size. One takes up to four times that in JSON. */
const REQUESTS_MIN = 8
const LOG_INTERVAL_MS = 10_000

export interface ClientMemoryParts {
  readonly logger: Logger
  readonly clock: Clock
  readonly network?: { readonly clock: Clock } | undefined
  readonly metrics: Counters
  readonly barrier: Barrier
}

export interface ClientMemoryLimits {
  /** 0 derives the limit from the memory that the process may use. */
  readonly maxClientMemoryBytes: number
  readonly maxUnreadResponseBytes?: number
  readonly messageBytesMax: number
}

/** Creates the budget of a member or proxy, which counts its evictions and logs one per interval. */
export function createMemoryBudget(
  { maxClientMemoryBytes, maxUnreadResponseBytes, messageBytesMax }: ClientMemoryLimits,
  { logger, clock, network, metrics, barrier }: ClientMemoryParts,
): MemoryBudget {
  const limitBytes = Math.max(maxClientMemoryBytes || defaultLimitBytes(), REQUESTS_MIN * messageBytesMax)
  const budget = new MemoryBudget(limitBytes, maxUnreadResponseBytes, network?.clock)
  metrics.clientMemory = budget
  const pressure = new MemoryPressure(barrier)
  budget.onTurnover = () => {
    budget.reads.isThrottled = pressure.relieve()
  }
  let loggedAtMs = -Infinity
  budget.onEvict = ({ socket, heldBytes }) => {
    pressure.evicted()
    const nowMs = clock.monotonicMs()
    if (nowMs - loggedAtMs < LOG_INTERVAL_MS) return
    loggedAtMs = nowMs
    logger.warn('clients hold too much memory; evicting the largest holder', {
      'remote-addr': socket.remoteAddress,
      'remote-port': socket.remotePort,
      'held-bytes': heldBytes,
      'max-client-memory-bytes': limitBytes,
    })
  }
  return budget
}

/** A quarter of the cgroup's limit or of the machine. Calls and watchers live on the heap, so that bounds it too. */
function defaultLimitBytes(): number {
  return Math.floor(Math.min(memoryLimitBytes() / 4, getHeapStatistics().heap_size_limit / 2))
}
