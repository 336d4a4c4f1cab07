import { etcdts } from '@etcd-ts/api'
import type { Method } from '@etcd-ts/grpc'
import type { WatchHub } from '@etcd-ts/mvcc'
import type { Clock } from '@etcd-ts/platform'
import { type Activity, RECENT_SECONDS } from '../activity/activity.ts'
import type { Counters } from '../../common/metrics/index.ts'
import { Distribution } from '../../common/metrics/distribution.ts'
import type { Quota } from '../../state-machine/quota/quota.ts'
import type { Tasks } from '../../consensus/raft/tasks.ts'
import { type HeaderSource, fullHeader } from '../rpc/header.ts'
import { unaryAsync } from '../rpc/respond.ts'

export interface HistoryParts {
  readonly activity: Pick<Activity, 'requests' | 'nextSecond'>
  readonly clock: Clock
  readonly metrics: Counters
  readonly quota: Pick<Quota, 'limitBytes' | 'inUseBytes'>
  readonly tasks: Pick<Tasks, 'every'>
  readonly watches: Pick<WatchHub, 'sent' | 'watchers' | 'behind'>
}

const SECONDS_PER_POINT = 10
const POINTS_MAX = 3600 / SECONDS_PER_POINT
/** A new member's first points are closer together, so that its charts soon have lines. */
const EARLY = { seconds: 30, secondsPerPoint: 2 }
/** A single burst of cold reads, such as the warm-up after a start, can span two minutes. */
const COLD = { secondsPerMinute: 1, minutes: 3, ofMinutes: 5 }

/** The member's counters at one moment. */
interface Totals {
  readonly atMs: number
  readonly requests: number
  readonly reads: Distribution
  readonly writes: Distribution
  readonly syncs: Distribution
  readonly watchEvents: number
  readonly leaderChanges: number
}

/** The member's load over time, as differences of the counters and histograms that it keeps for its metrics. */
export class History {
  readonly #parts: HistoryParts
  /** At the start of each recent second, oldest first. */
  readonly #recent: Totals[]
  /** At the end of the last point. */
  #pointStart: Totals
  readonly #points: etcdts.Load[] = []
  #seconds = 0
  readonly #coldTotalsByMinute = [0]

  constructor(parts: HistoryParts) {
    this.#parts = parts
    this.#pointStart = this.#totals()
    this.#recent = [this.#pointStart]
  }

  start(): void {
    this.#parts.tasks.every(1000, () => this.#nextSecond())
  }

  /** The load of the last ten seconds. */
  recent(): etcdts.Load {
    return this.#load(this.#recent[0]!, this.#totals())
  }

  /** The last hour, oldest first, up to the last whole second. */
  points(): etcdts.Load[] {
    const latest = this.#recent.at(-1)!
    if (latest === this.#pointStart) return [...this.#points]
    return [...this.#points, this.#load(this.#pointStart, latest)]
  }

  hasColdReads(): boolean {
    const waits = this.#coldTotalsByMinute.slice(1).map((total, i) => total - this.#coldTotalsByMinute[i]!)
    return waits.filter((seconds) => seconds >= COLD.secondsPerMinute).length >= COLD.minutes
  }

  #nextSecond(): void {
    const now = this.#totals()
    this.#parts.activity.nextSecond()
    if (this.#recent.push(now) > RECENT_SECONDS + 1) this.#recent.shift()
    const seconds = ++this.#seconds
    if (seconds % 60 === 0) this.#coldTotalsByMinute.push(this.#parts.metrics.disk.coldReadSeconds)
    if (this.#coldTotalsByMinute.length > COLD.ofMinutes + 1) this.#coldTotalsByMinute.shift()
    if (seconds % (seconds < EARLY.seconds ? EARLY.secondsPerPoint : SECONDS_PER_POINT) !== 0) return
    if (this.#points.push(this.#load(this.#pointStart, now)) > POINTS_MAX) this.#points.shift()
    this.#pointStart = now
  }

  #totals(): Totals {
    const { activity, clock, metrics, watches } = this.#parts
    const of = (...types: string[]): Distribution =>
      Distribution.of(types.flatMap((type) => metrics.requests.ofType(type).histograms))
    return {
      atMs: clock.monotonicMs(),
      requests: activity.requests,
      reads: of('Range', 'ReadonlyTxn'),
      writes: of('Put', 'DeleteRange', 'Txn'),
      syncs: Distribution.of([metrics.disk.walFsyncSeconds]),
      watchEvents: watches.sent,
      leaderChanges: metrics.server.leaderChangesSeen,
    }
  }

  #load(from: Totals, to: Totals): etcdts.Load {
    const { clock, quota, watches } = this.#parts
    return {
      timeMs: Math.round(clock.wallMs() - (clock.monotonicMs() - to.atMs)),
      durationMs: Math.round(to.atMs - from.atMs),
      requests: to.requests - from.requests,
      reads: latencyOf(to.reads.since(from.reads)),
      writes: latencyOf(to.writes.since(from.writes)),
      syncs: latencyOf(to.syncs.since(from.syncs)),
      watchEvents: to.watchEvents - from.watchEvents,
      leaderChanges: to.leaderChanges - from.leaderChanges,
      watchers: watches.watchers,
      laggingWatchers: watches.behind,
      sizeBytes: quota.inUseBytes,
      quotaBytes: Number.isSafeInteger(quota.limitBytes) ? quota.limitBytes : 0,
    }
  }
}

function latencyOf(seconds: Distribution): etcdts.Latency {
  const microseconds = (fraction: number): number => Math.round(seconds.quantile(fraction) * 1e6)
  return { count: seconds.count, p50Us: microseconds(0.5), p99Us: microseconds(0.99) }
}

export function historyMethod(
  parts: HeaderSource & { readonly history: History },
): [path: string, method: Method] {
  return unaryAsync(etcdts.DiagnosticsService.History, () => ({
    header: fullHeader(parts),
    points: parts.history.points(),
  }))
}
