export const ROWS_PER_STEP = 128

/** Work that takes more steps than this is large. */
const LARGE_STEPS = 16
/**
 * A limit in rows implies a limit in bytes, at this row size. A few very large values would otherwise count as little
 * work, and block the event loop.
 */
export const BYTES_PER_ROW = 1024

/** How long work is divided. Only tests change the defaults, to interleave tasks at every possible point. */
export interface SchedulerOptions {
  /** The time that all tasks together get in one event-loop iteration. Default: 2. With 0, an iteration runs a single step. */
  readonly sliceMs?: number
  /** Default: 128. */
  readonly rowsPerStep?: number
  /** The number of rows that a request may process before it has to queue. Default: `largeRows`. */
  readonly inlineRows?: number
}

export interface Limits extends Required<SchedulerOptions> {
  /** A range, a transaction or a revision with more rows than this is large. Default: 2,048. */
  readonly largeRows: number
  /** A response with more bytes than this is large. Default: 2 MiB. */
  readonly largeBytes: number
}

export function limitsOf({ sliceMs = 2, rowsPerStep = ROWS_PER_STEP, inlineRows }: SchedulerOptions): Limits {
  const largeRows = LARGE_STEPS * rowsPerStep
  const largeBytes = largeRows * BYTES_PER_ROW
  return { sliceMs, rowsPerStep, inlineRows: inlineRows ?? largeRows, largeRows, largeBytes }
}
