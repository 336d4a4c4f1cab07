import { duration, rate, size } from '../../words/amounts.ts'

export interface Point {
  readonly atMs: number
  /** Undefined leaves a gap, for example for the latency of an interval without requests. */
  readonly value: number | undefined
}

/** One series of a chart. */
export interface Line {
  readonly name: string
  /** The number of a `--series` color, or `limit` for a dashed line. */
  readonly style: number | 'limit'
  /** Oldest first. */
  readonly points: readonly Point[]
}

/** How values are written, and the least height of the axis, which keeps an idle member's noise flat. */
export const units = {
  count: { format: rate, axisMin: 4 },
  milliseconds: { format: duration, axisMin: 1 },
  bytes: { format: size, axisMin: 1000 },
} as const

export type Unit = keyof typeof units

const COLORS = 5

/** The style of the line at a position in a chart. */
export function styleAt(index: number): number {
  return (index % COLORS) + 1
}
