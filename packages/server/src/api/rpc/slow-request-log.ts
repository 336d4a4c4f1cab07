import { formatDuration, nanoseconds, v3electionpb, v3lockpb } from '@etcd-ts/api'
import type { CallContext } from '@etcd-ts/grpc'
import type { Clock } from '@etcd-ts/platform'
import { addressOf } from '../../state-machine/auth/requesters.ts'
import type { Logger } from '../../common/log/index.ts'

/**
 * On an overloaded member every request is slow. Logging each of them would add to the load, and bury all other lines.
 */
const LINES_PER_SECOND = 10
/** These wait for another client, which says nothing about the member. */
const WAITING: string[] = [v3lockpb.LockService.Lock.path, v3electionpb.ElectionService.Campaign.path]

export interface SlowRequestLogParts {
  readonly clock: Clock
  readonly logger: Logger
  readonly config: { readonly warningUnaryRequestDurationMs: number }
}

/** Logs etcd's "request stats" for unary calls that exceed `--warning-unary-request-duration`. */
export class SlowRequestLog {
  readonly #parts: SlowRequestLogParts
  #secondEndMs = -Infinity
  #lines = 0

  constructor(parts: SlowRequestLogParts) {
    this.#parts = parts
  }

  ended(call: CallContext, requestBytes: number, tookMs: number): void {
    if (tookMs > this.#parts.config.warningUnaryRequestDurationMs) this.#warn(call, requestBytes, tookMs)
  }

  #warn(call: CallContext, requestBytes: number, tookMs: number): void {
    if (WAITING.includes(call.path)) return
    const { clock, logger } = this.#parts
    if (clock.monotonicMs() >= this.#secondEndMs) {
      this.#secondEndMs = clock.monotonicMs() + 1000
      this.#lines = 0
    }
    if (++this.#lines > LINES_PER_SECOND) return
    const port = call.socket?.remotePort
    logger.warn('request stats', {
      'time spent': formatDuration(nanoseconds(tookMs)),
      remote: port === undefined ? addressOf(call) : `${addressOf(call)}:${port}`,
      'response type': call.path,
      'request size': requestBytes,
    })
  }
}
