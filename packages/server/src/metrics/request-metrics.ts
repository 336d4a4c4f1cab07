import type { etcdserverpb } from '@etcd-ts/api'
import { exponentialBounds, Histogram } from './histogram.ts'
import type { Labels } from './labelled-values.ts'

/** A request's own field, as etcd's metrics write it: `LeaseGrant` for `leaseGrant`. */
export function operationName(request: etcdserverpb.InternalRaftRequest): string {
  const isOperation = ([name, value]: [string, unknown]): boolean =>
    name !== 'header' && typeof value === 'object'
  const [name = 'unknown'] = Object.entries(request).find(isOperation) ?? []
  return name.charAt(0).toUpperCase() + name.slice(1)
}

/** The durations of one kind of work, apart for what has succeeded and what has failed. */
export class OutcomeSeconds {
  readonly #labels: Labels
  readonly #succeeded: Histogram
  readonly #failed: Histogram

  constructor(labels: Labels, bounds: readonly number[]) {
    this.#labels = labels
    this.#succeeded = new Histogram(bounds)
    this.#failed = new Histogram(bounds)
  }

  observe(success: boolean, tookMs: number): void {
    const histogram = success ? this.#succeeded : this.#failed
    histogram.observe(tookMs / 1000)
  }

  /** Those with observations, with the label `success`. */
  children(): { readonly labels: Labels; readonly histogram: Histogram }[] {
    return [
      { labels: { ...this.#labels, success: 'true' }, histogram: this.#succeeded },
      { labels: { ...this.#labels, success: 'false' }, histogram: this.#failed },
    ].filter(({ histogram }) => histogram.counts.some((count) => count > 0))
  }
}

/** What an entry of the log asks for: `Put` or `LeaseGrant` of API 3, `PUT` or `QGET` of API 2. */
export interface AppliedOperation {
  readonly version: 'v2' | 'v3'
  readonly name: string
}

const WORK_BOUNDS = exponentialBounds(0.0001, 2, 20)
const REQUEST_BOUNDS = exponentialBounds(0.001, 2, 14)

/** How long requests take: as a whole, and in the store. */
export class RequestMetrics {
  /** By name: no operation of one API is called like one of the other. */
  readonly #applies = new Map<string, OutcomeSeconds>()
  readonly #requests = new Map<string, OutcomeSeconds>()
  /** Reading a range from the store. */
  readonly rangeReads = new OutcomeSeconds({}, WORK_BOUNDS)
  /** A Range request, with its wait for the read index. */
  readonly ranges = this.ofType('Range')

  /** Requests from their arrival to their result. @param type `ReadonlyTxn`, or the name of an operation */
  ofType(type: string): OutcomeSeconds {
    let seconds = this.#requests.get(type)
    if (seconds === undefined)
      this.#requests.set(type, (seconds = new OutcomeSeconds({ type }, REQUEST_BOUNDS)))
    return seconds
  }

  /** Applying the entries of an operation. */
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
