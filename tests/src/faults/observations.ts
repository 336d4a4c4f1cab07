/** What the clients of one library experience. */
import { type Tally, tally, totalOf } from './tally.ts'

export type Observation =
  | 'wrote'
  | 'failed'
  | 'event'
  | 'leased'
  | 'lost'
  | 'served'
  | 'watching'
  | 'locked'
  | 'ended'

export interface ClientResult {
  readonly writeGapMs: number
  /** Of the watcher that waited longest. */
  readonly watchGapMs: number
  readonly failures: Tally
  readonly lostLeases: number
}

export interface Period {
  readonly fromMs: number
  readonly toMs: number
}

/** The longest part of the period without any of the ascending times, so a gap that never ends counts too. */
function longestGapMs(timesMs: readonly number[], { fromMs, toMs }: Period): number {
  const bounds = [fromMs, ...timesMs.filter((ms) => ms > fromMs && ms < toMs), toMs]
  return Math.round(Math.max(...bounds.slice(1).map((ms, i) => ms - bounds[i]!)))
}

export class Observations {
  readonly #all: { kind: Observation; detail: string; atMs: number }[] = []

  /** @param detail the error, the watcher, or the key of the lease */
  add(kind: Observation, detail = '', atMs = performance.now()): void {
    this.#all.push({ kind, detail, atMs })
  }

  /** The distinct details. */
  detailsOf(kind: Observation): string[] {
    return [...new Set(this.#all.filter((each) => each.kind === kind).map(({ detail }) => detail))]
  }

  tallyOf(kind: Observation, afterMs = -Infinity): Tally {
    const counts: Tally = {}
    for (const each of this.#all) if (each.kind === kind && each.atMs > afterMs) tally(counts, each.detail)
    return counts
  }

  countOf(kind: Observation): number {
    return totalOf(this.tallyOf(kind))
  }

  /** @param keys those that the cluster has at the end */
  lostLeases(keys: readonly string[]): number {
    const lost = this.detailsOf('lost')
    return this.detailsOf('leased').filter((key) => lost.includes(key) || !keys.includes(key)).length
  }

  /** @param keys those that the cluster has at the end */
  result(period: Period, keys: readonly string[]): ClientResult {
    const gapMs = (kind: Observation, detail = ''): number =>
      longestGapMs(
        this.#all.filter((each) => each.kind === kind && each.detail === detail).map(({ atMs }) => atMs),
        period,
      )
    return {
      writeGapMs: gapMs('wrote'),
      watchGapMs: Math.max(...this.detailsOf('event').map((watcher) => gapMs('event', watcher))),
      failures: this.tallyOf('failed', period.fromMs),
      lostLeases: this.lostLeases(keys),
    }
  }
}
