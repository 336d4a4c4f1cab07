import { Barrier, type Clock, withSourcePositions } from '@etcd-ts/platform'
import type { Logger } from './logger.ts'

/** A client may be able to cause the same exception with every request. */
const LOG_INTERVAL_MS = 10_000

export interface BarrierParts {
  readonly logger: Logger
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly metrics: { internalErrors: number }
}

/** Creates the barrier of a member or proxy. It counts every exception, and logs one per interval with its stack. */
export function createBarrier({ logger, clock, metrics }: BarrierParts): Barrier {
  let loggedAtMs = -Infinity
  return new Barrier((error) => {
    const total = ++metrics.internalErrors
    const nowMs = clock.monotonicMs()
    if (nowMs - loggedAtMs < LOG_INTERVAL_MS) return
    loggedAtMs = nowMs
    const stack = error instanceof Error ? error.stack : undefined
    const stacktrace = stack === undefined ? undefined : withSourcePositions(stack)
    logger.error('internal error while serving a request', { error, total, stacktrace })
  })
}
