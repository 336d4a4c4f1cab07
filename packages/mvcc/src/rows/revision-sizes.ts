/**
 * How many rows each revision of the history has, so that a scan notices a missing one. Nearly all revisions have one
 * row, and only the others are recorded.
 */
export class RevisionSizes {
  /** In ascending order. */
  #revisions: number[] = []
  #rows: number[] = []
  /** The sizes of earlier revisions are unknown. A compaction or a revision bump has left gaps in them. */
  knownFrom = 0
  #newest = 0
  /** The rows of all revisions, including those before `knownFrom`. */
  #total = 0

  /** Records a revision, which must be later than all others. */
  add(revision: number, rows: number): void {
    this.#newest = revision
    this.#total += rows
    if (rows === 1 || revision < this.knownFrom) return
    this.#revisions.push(revision)
    this.#rows.push(rows)
  }

  /** Records that a compaction has removed a row of `revision`. */
  removeRow(revision: number): void {
    this.#total--
    this.forgetBefore(revision + 1)
  }

  /** Returns the number of rows at or below `revision`, if it is known. */
  rowsUpTo(revision: number): number | undefined {
    if (revision + 1 < this.knownFrom) return undefined
    let later = Math.max(0, this.#newest - revision)
    for (let at = this.#positionOf(revision + 1); at < this.#rows.length; at++) later += this.#rows[at]! - 1
    return this.#total - later
  }

  rowsOf(revision: number): number {
    const at = this.#positionOf(revision)
    return this.#revisions[at] === revision ? this.#rows[at]! : 1
  }

  forgetBefore(revision: number): void {
    if (revision <= this.knownFrom) return
    this.knownFrom = revision
    const count = this.#positionOf(revision)
    if (count === 0) return
    this.#revisions = this.#revisions.slice(count)
    this.#rows = this.#rows.slice(count)
  }

  /** Returns the position of the first recorded revision at or above `revision`. */
  #positionOf(revision: number): number {
    let low = 0
    for (let high = this.#revisions.length; low < high;) {
      const middle = (low + high) >>> 1
      if (this.#revisions[middle]! < revision) low = middle + 1
      else high = middle
    }
    return low
  }
}
