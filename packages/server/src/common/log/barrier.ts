import { channel } from 'node:diagnostics_channel'
import { isReportedCorruption } from '@etcd-ts/backend'
import { Barrier, type Clock, withSourcePositions } from '@etcd-ts/platform'
import type { Logger } from './logger.ts'

/** A client may be able to cause the same exception with every request. */
const LOG_INTERVAL_MS = 10_000

/** Lets the application around an embedded member, such as a test, see each exception. */
const exceptions = channel('etcd-ts:internal-error')

export interface BarrierParts {
  readonly logger: Logger
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly metrics: { internalErrors: number }
}

/** Creates the barrier of a member or proxy. It counts every exception, and logs one per interval with its stack. */
export function createBarrier({ logger, clock, metrics }: BarrierParts): Barrier {
  let loggedAtMs = -Infinity
  return new Barrier((error) => {
    // Not a bug, and it has its own log message and metric.
    if (isReportedCorruption(error)) return
    const total = ++metrics.internalErrors
    exceptions.publish(error)
    const nowMs = clock.monotonicMs()
    if (nowMs - loggedAtMs < LOG_INTERVAL_MS) return
    loggedAtMs = nowMs
    const stack = error instanceof Error ? error.stack : undefined
    const stacktrace = stack === undefined ? undefined : withSourcePositions(stack)
    logger.error('internal error while serving a request', { error, total, stacktrace })
  })
}
