import type { etcdserverpb } from '@etcd-ts/api'
import { exponentialBounds, FINER_BUCKETS, Histogram } from './histogram.ts'
import type { Labels } from './labelled-values.ts'

/** The operation of a request as etcd's metrics label it: `LeaseGrant` for the field `leaseGrant`. */
export function operationName(request: etcdserverpb.InternalRaftRequest): string {
  const isOperation = ([name, value]: [string, unknown]): boolean =>
    name !== 'header' && typeof value === 'object'
  const [name = 'unknown'] = Object.entries(request).find(isOperation) ?? []
  return name.charAt(0).toUpperCase() + name.slice(1)
}

export class OutcomeSeconds {
  readonly #labels: Labels
  readonly #succeeded: Histogram
  readonly #failed: Histogram

  constructor(labels: Labels, bounds: readonly number[], unpublished = 0) {
    this.#labels = labels
    this.#succeeded = new Histogram(bounds, unpublished)
    this.#failed = new Histogram(bounds, unpublished)
  }

  get histograms(): Histogram[] {
    return [this.#succeeded, this.#failed]
  }

  observe(success: boolean, tookMs: number): void {
    const histogram = success ? this.#succeeded : this.#failed
    histogram.observe(tookMs / 1000)
  }

  /** The non-empty histograms, labelled with `success`. */
  children(): { readonly labels: Labels; readonly histogram: Histogram }[] {
    return [
      { labels: { ...this.#labels, success: 'true' }, histogram: this.#succeeded },
      { labels: { ...this.#labels, success: 'false' }, histogram: this.#failed },
    ].filter(({ histogram }) => histogram.counts.some((count) => count > 0))
  }
}

/** The operation in a log entry, such as `Put` or `LeaseGrant` for v3, and `PUT` or `QGET` for v2. */
export interface AppliedOperation {
  readonly version: 'v2' | 'v3'
  readonly name: string
}

const WORK_BOUNDS = exponentialBounds(0.0001, 2, 20)
const REQUEST_BOUNDS = exponentialBounds(0.001, 2, 14)

/** Latency histograms for whole requests, for apply, and for range reads. */
export class RequestMetrics {
  /** Keyed by operation name alone, because v2 and v3 names never collide. */
  readonly #applies = new Map<string, OutcomeSeconds>()
  readonly #requests = new Map<string, OutcomeSeconds>()
  /** Time spent reading a range from the store. */
  readonly rangeReads = new OutcomeSeconds({}, WORK_BOUNDS)
  /** End-to-end latency of Range requests, including the wait for ReadIndex. */
  readonly ranges = this.ofType('Range')

  /** End-to-end latency of a request type. @param type `ReadonlyTxn` or an operation name */
  ofType(type: string): OutcomeSeconds {
    let seconds = this.#requests.get(type)
    if (seconds === undefined)
      this.#requests.set(type, (seconds = new OutcomeSeconds({ type }, REQUEST_BOUNDS, FINER_BUCKETS)))
    return seconds
  }

  applying({ version, name }: AppliedOperation): OutcomeSeconds {
    let seconds = this.#applies.get(name)
    if (seconds === undefined)
      this.#applies.set(name, (seconds = new OutcomeSeconds({ version, op: name }, WORK_BOUNDS)))
    return seconds
  }

  allTypes(): readonly OutcomeSeconds[] {
    return [...this.#requests.values()]
  }

  allApplies(): readonly OutcomeSeconds[] {
    return [...this.#applies.values()]
  }
}
