import { BYTES_PER_ROW, type Limits } from '@etcd-ts/platform'

/** Divides the many small operations of a txn into steps. */
export class Pace {
  readonly #rowsPerStep: number
  #rows = 0

  constructor({ rowsPerStep }: Limits) {
    this.#rowsPerStep = rowsPerStep
  }

  /** Counts an operation that is about to run. @returns whether the task must yield first */
  isDue(): boolean {
    const isDue = this.#rows >= this.#rowsPerStep
    this.#rows = isDue ? 1 : this.#rows + 1
    return isDue
  }

  /** Counts stored bytes that an operation has read or copied. */
  addBytes(bytes: number): void {
    this.#rows += Math.floor(bytes / BYTES_PER_ROW)
  }

  /** Counts the last step of an operation on a range, after which it does not yield itself. */
  addRange(rangeEnd: Uint8Array): void {
    if (rangeEnd.length > 0) this.#rows = this.#rowsPerStep
  }
}
