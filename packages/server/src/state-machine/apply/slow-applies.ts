import { decodeOutline, type etcdserverpb, formatDuration, isComplexTxn, nanoseconds } from '@etcd-ts/api'
import { type OperationResult, type Pairs, type RangeResult, hasFilter } from '@etcd-ts/mvcc'
import type { Clock } from '@etcd-ts/platform'
import { type Entry, EntryType } from '@etcd-ts/raft'
import type { Logger } from '../../common/log/index.ts'
import type { Counters } from '../../common/metrics/index.ts'
import { proposalText, rangeText } from './request-text.ts'

export interface SlowAppliesParts {
  readonly clock: Clock
  readonly config: { readonly warningApplyDurationMs: number }
  readonly logger: Logger
  readonly metrics: Counters
  sizeOf(result: OperationResult): number
}

/** Logs etcd's "apply request took too long" for requests that exceed `--warning-apply-duration`. */
export class SlowApplies {
  readonly #parts: SlowAppliesParts
  readonly #limitMs: number

  constructor(parts: SlowAppliesParts) {
    this.#parts = parts
    this.#limitMs = parts.config.warningApplyDurationMs
  }

  /** Returns the start time to pass to `applied` or `read`. */
  begin(): number {
    return this.#parts.clock.monotonicMs()
  }

  /** Warns if the entry was slow to apply. @returns the current time, which is the start of the next entry */
  applied(startMs: number, entry: Entry, outcome: unknown): number {
    const nowMs = this.#parts.clock.monotonicMs()
    if (nowMs - startMs > this.#limitMs) this.#warnOfEntry(nowMs - startMs, entry, outcome)
    return nowMs
  }

  read(startMs: number, request: etcdserverpb.RangeRequest, result: RangeResult<Pairs>): void {
    const tookMs = this.#parts.clock.monotonicMs() - startMs
    if (tookMs <= this.#limitMs) return
    const size = `size:${this.#parts.sizeOf(result)}`
    // The number of key-value pairs that passed the filter is not known here.
    const response = hasFilter(request) ? size : `range_response_count:${pairsIn(request, result)} ${size}`
    this.#warn(tookMs, { prefix: 'read-only range ', request: rangeText(request), response })
  }

  #warnOfEntry(tookMs: number, { type, data }: Entry, outcome: unknown): void {
    if (type !== EntryType.EntryNormal || data === undefined || data.length === 0) return
    const request =
      proposalText(decodeOutline(data)) + (isComplexTxn(data) ? ` (outline of ${data.length} bytes)` : '')
    const response = isOperationResult(outcome) ? `size:${this.#parts.sizeOf(outcome)}` : ''
    const error = outcome instanceof Error ? { error: outcome } : {}
    this.#warn(tookMs, { prefix: '', request, response, ...error })
  }

  #warn(tookMs: number, fields: { prefix: string; request: string; response: string; error?: Error }): void {
    const { logger, metrics } = this.#parts
    metrics.server.appliesSlow++
    logger.warn('apply request took too long', {
      took: formatDuration(nanoseconds(tookMs)),
      'expected-duration': formatDuration(nanoseconds(this.#limitMs)),
      ...fields,
    })
  }
}

function pairsIn({ limit, countOnly }: etcdserverpb.RangeRequest, { count }: RangeResult<Pairs>): number {
  if (countOnly) return 0
  return limit > 0n ? Math.min(Number(limit), count) : count
}

function isOperationResult(outcome: unknown): outcome is OperationResult {
  return typeof outcome === 'object' && outcome !== null && 'kind' in outcome
}
