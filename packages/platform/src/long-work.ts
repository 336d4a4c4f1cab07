import type { Clock } from './clock.ts'

/**
 * Work in small steps. Wherever it yields, other work may come in between and change what it has read: after each `yield` it
 * looks again.
 */
export type Steps<Result> = Generator<void, Result, void>

/** Does all steps at once. */
export function allAtOnce<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const next = steps.next()
    if (next.done === true) return next.value
  }
}

/** Rows that a step has by default: well below a millisecond. */
export const ROWS_PER_STEP = 128

/** Long work may miss so many turns in a row. */
const TURNS_MISSED_MAX = 8

export interface LongWorkOptions {
  /** How long other work may have to wait. Default: 2. With 0, other work may come in after every step. */
  readonly sliceMs?: number
  /** Work on more rows than this is long. Default: 2,000. */
  readonly rowsAtOnce?: number
  /** Rows in a step. */
  readonly rowsPerStep?: number
}

/**
 * Lets long work share the event loop with everything else. In each turn of the loop it has a slice of a few milliseconds, and
 * then whatever has arrived meanwhile is handled. So small work passes long work, and several long ones take turns.
 */
export class LongWork {
  readonly rowsAtOnce: number
  readonly rowsPerStep: number
  readonly #clock: Clock
  readonly #sliceMs: number
  readonly #pieces: Piece<unknown>[] = []
  /** The number of the next turn; those with lower numbers do nothing. */
  #next = 0
  #isPutOff = false
  #expectsMore = false
  #turnsMissed = 0

  constructor(clock: Clock, options: LongWorkOptions = {}) {
    const { sliceMs = 2, rowsAtOnce = 2000, rowsPerStep = ROWS_PER_STEP } = options
    this.#clock = clock
    this.#sliceMs = sliceMs
    this.rowsAtOnce = rowsAtOnce
    this.rowsPerStep = rowsPerStep
  }

  /** Does all steps at once, unless they are many. @returns undefined when there are more, for which `run` is there */
  atOnce<Result>(steps: Steps<Result>): IteratorReturnResult<Result> | undefined {
    for (let rows = 0; rows <= this.rowsAtOnce; rows += this.rowsPerStep) {
      const next = steps.next()
      if (next.done === true) return next
    }
    return undefined
  }

  /**
   * Does `steps`, from the next turn on.
   *
   * @param isWanted is asked before each slice: work that nobody waits for any more ends early
   * @returns the result, or undefined when the work has ended early; rejects with what a step throws
   */
  run<Result>(steps: Steps<Result>, isWanted: () => boolean = () => true): Promise<Result | undefined> {
    return new Promise((resolve, reject) => {
      this.#pieces.push({ steps, isWanted, resolve, reject } as Piece<unknown>)
      if (this.#pieces.length === 1) this.#schedule()
    })
  }

  /** Calls `run` soon, after the events that have already arrived, and before the next slice of long work. */
  before(run: () => void): void {
    this.#clock.soon(run)
    if (this.#pieces.length === 0 || this.#isPutOff) return
    this.#isPutOff = true
    this.#schedule()
  }

  /**
   * Leaves this turn to everybody else, because the next one may bring more of what has just arrived. Node accepts one connection in
   * each turn, so the last of a hundred new clients would wait for a hundred slices.
   */
  expectMore(): void {
    this.#expectsMore = true
  }

  #schedule(): void {
    const turn = ++this.#next
    this.#clock.soon(() => {
      if (turn === this.#next) this.#turn()
    })
  }

  /** One slice: for the piece whose turn it is, and for the next ones if it ends early. */
  #turn(): void {
    this.#isPutOff = false
    // The last step of the last piece may have scheduled this turn, by calling `before`.
    if (this.#pieces.length === 0) return
    const isMissed = this.#expectsMore && this.#turnsMissed < TURNS_MISSED_MAX
    this.#expectsMore = false
    this.#turnsMissed = isMissed ? this.#turnsMissed + 1 : 0
    if (isMissed) {
      this.#schedule()
      return
    }
    const endMs = this.#clock.monotonicMs() + this.#sliceMs
    do {
      // It stays the first of the list meanwhile, so that nothing schedules a second turn.
      const piece = this.#pieces[0]!
      const hasMore = this.#work(piece, endMs)
      this.#pieces.shift()
      if (hasMore) this.#pieces.push(piece)
    } while (this.#pieces.length > 0 && this.#clock.monotonicMs() < endMs)
    if (this.#pieces.length > 0) this.#schedule()
  }

  /** @returns whether there are more steps */
  #work({ steps, isWanted, resolve, reject }: Piece<unknown>, endMs: number): boolean {
    try {
      if (!isWanted()) {
        steps.return(undefined)
        resolve(undefined)
        return false
      }
      do {
        const next = steps.next()
        if (next.done === true) {
          resolve(next.value)
          return false
        }
      } while (this.#clock.monotonicMs() < endMs)
      return true
    } catch (error) {
      reject(error)
      return false
    }
  }
}

interface Piece<Result> {
  readonly steps: Steps<Result>
  readonly isWanted: () => boolean
  readonly resolve: (result: Result | undefined) => void
  readonly reject: (error: unknown) => void
}
