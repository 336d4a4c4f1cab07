/** The curves of a soak run, and when they count as flat. */
import type { FaultKind } from './faults.ts'

/** The medians of one curve of one process. Medians ignore the saw teeth of garbage collection and purging. */
interface Medians {
  /** After the warm-up, the rest of the first half is divided into `early` and `late`. */
  readonly early: number
  readonly late: number
  /** In the last quarter of the run. */
  readonly withFaults: number
}

/** The verdict on a curve. A missing median is NaN, and fails every rule. */
type Rule = (medians: Medians) => 'flat' | 'bounded' | 'FAILED'

export interface Curve {
  readonly title: string
  readonly rule: Rule
  readonly isLogarithmic?: boolean
}

/**
 * Snapshot transfers and catching up need more than steady load does, so the second half may be higher.
 * @param slack growth that is always allowed, in the curve's unit
 */
function growsAtMost(factors: { steady: number; withFaults: number }, slack: number): Rule {
  return ({ early, late, withFaults }) =>
    late <= factors.steady * early + slack && withFaults <= factors.withFaults * late + slack
      ? 'flat'
      : 'FAILED'
}

const RESOURCE = { steady: 1.1, withFaults: 1.5 }
/** Latency also depends on the disk and on the machine's other work. */
const LATENCY = { steady: 2, withFaults: 3 }

/** The load would take many hours to reach the audit log's limit, and no flag lowers it. */
const belowAuditLimit: Rule = ({ late, withFaults }) =>
  Math.max(late, withFaults) <= 1024 ? 'bounded' : 'FAILED'

/** The other curves would also be flat if the clients were stuck. */
const keepsUp: Rule = ({ early, late, withFaults }) =>
  Math.min(late, withFaults) >= 0.9 * early ? 'flat' : 'FAILED'

const curves = {
  memory: { title: 'Anonymous memory, MiB', rule: growsAtMost(RESOURCE, 2) },
  descriptors: { title: 'Open file descriptors', rule: growsAtMost(RESOURCE, 3) },
  database: { title: 'Database and snapshot files, MiB', rule: growsAtMost(RESOURCE, 4) },
  // Its saw teeth are a whole segment high, and few of them fit into a window.
  wal: { title: 'WAL, MiB', rule: growsAtMost(RESOURCE, 32) },
  backup: { title: 'Backup directory, MiB', rule: growsAtMost(RESOURCE, 8) },
  audit: { title: 'Audit log, MiB (keeps up to 1,024)', rule: belowAuditLimit },
  p99: { title: 'p99 latency, ms', rule: growsAtMost(LATENCY, 5), isLogarithmic: true },
  rate: { title: 'Successful requests per second', rule: keepsUp },
} satisfies Record<string, Curve>

export type CurveName = keyof typeof curves
export const CURVES = Object.entries(curves) as [CurveName, Curve][]

export type Values = Partial<Record<CurveName, number>>

/** One line of samples.jsonl. */
export interface Sample {
  readonly minute: number
  readonly revision: number
  /** The requests that failed since the previous sample. */
  readonly failed: number
  /** The faults that began since the previous sample. */
  readonly faults: readonly FaultKind[]
  /** By member name, and for `backup` and `clients`. A member that is down has none. */
  readonly series: Readonly<Record<string, Values>>
}

export interface Trend extends Medians {
  readonly curve: Curve
  readonly series: string
  readonly verdict: ReturnType<Rule>
}

/** By then the first WAL segment is full, and compaction and the backup's retention have been through some rounds. */
const WARM_UP_MINUTES = 8
/** A shorter run has too few samples after the warm-up. */
export const JUDGED_MINUTES_MIN = 40

/** @param minutes the planned length of the run. @returns nothing if that is too short */
export function trendsOf(samples: readonly Sample[], minutes: number): Trend[] {
  if (minutes < JUDGED_MINUTES_MIN) return []
  const half = minutes / 2
  const middle = (WARM_UP_MINUTES + half) / 2
  return CURVES.flatMap(([name, curve]) =>
    seriesOf(samples, name).map((series) => {
      const medianIn = (from: number, to: number): number => {
        const window = samples.filter(({ minute }) => from <= minute && minute < to)
        const values = window.flatMap((sample) => sample.series[series]?.[name] ?? []).sort((a, b) => a - b)
        return values[values.length >> 1] ?? NaN
      }
      const medians: Medians = {
        early: medianIn(WARM_UP_MINUTES, middle),
        late: medianIn(middle, half),
        withFaults: medianIn(0.75 * minutes, Infinity),
      }
      return { curve, series, ...medians, verdict: curve.rule(medians) }
    }),
  )
}

/** The names of the series that have a curve. */
export function seriesOf(samples: readonly Sample[], curve: CurveName): string[] {
  const names = samples.flatMap(({ series }) => Object.keys(series).filter((name) => curve in series[name]!))
  return [...new Set(names)].sort()
}

export function describeTrend({ curve, series, early, late, withFaults, verdict }: Trend): string {
  const medians = `${early.toFixed(1)}, then ${late.toFixed(1)}, with faults ${withFaults.toFixed(1)}`
  return `${verdict.padEnd(7)}  ${curve.title}: ${series} ${medians}`
}
