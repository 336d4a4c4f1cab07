interface Run {
  /** The run lasts from this index to the start of the next one. */
  readonly start: number
  readonly term: number
}

/**
 * The terms of a log's entries. A term usually has millions of entries, so only the places where it changes are kept.
 * The caller knows where the log begins and ends, and asks only about indexes in between.
 */
export class TermRuns {
  readonly #runs: Run[]

  constructor(start: number, term: number) {
    this.#runs = [{ start, term }]
  }

  at(index: number): number {
    let run = this.#runs.length - 1
    while (this.#runs[run]!.start > index) run--
    return this.#runs[run]!.term
  }

  /** Returns the highest index up to `index` whose term is `term` or earlier, or undefined if no run has one. */
  lastWithin(index: number, term: number): number | undefined {
    const run = this.#runs.findLastIndex((run) => run.start <= index && run.term <= term)
    if (run < 0) return undefined
    const next = this.#runs[run + 1]
    return next === undefined ? index : Math.min(index, next.start - 1)
  }

  /** Records the term of a new last entry. */
  extend(index: number, term: number): void {
    if (term !== this.#runs[this.#runs.length - 1]!.term) this.#runs.push({ start: index, term })
  }

  dropFrom(index: number): void {
    while (this.#runs[this.#runs.length - 1]!.start >= index) this.#runs.pop()
  }

  dropBefore(index: number): void {
    this.#runs.splice(
      0,
      this.#runs.findLastIndex(({ start }) => start <= index),
    )
  }
}
