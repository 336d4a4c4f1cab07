import { CREATED, MAIN, VERSION } from './key-table.ts'

/** The numbers of a key that a txn can compare. */
export type NumberField = typeof MAIN | typeof CREATED | typeof VERSION

/** Where a field lies in the six floats of a leaf; each has its least and its greatest number. */
const places = { [MAIN]: 0, [CREATED]: 2, [VERSION]: 4 }
const FLOATS = 6
const LEAVES_AT_FIRST = 512

/**
 * Knows of each leaf of the key order between which bounds the numbers of its keys lie. So a compare of very many keys need not look
 * at each. When a key changes or goes, its numbers of before stay within the bounds, which may then be wider than necessary.
 */
export class LeafNumbers {
  #bounds = new Float64Array(LEAVES_AT_FIRST * FLOATS)

  /** Bytes of memory taken. */
  get byteLength(): number {
    return this.#bounds.byteLength
  }

  /** Begins a leaf without keys. */
  clear(leaf: number): void {
    if ((leaf + 1) * FLOATS > this.#bounds.length) {
      const bounds = new Float64Array(leaf * 2 * FLOATS)
      bounds.set(this.#bounds)
      this.#bounds = bounds
    }
    for (let at = leaf * FLOATS; at < (leaf + 1) * FLOATS; at += 2) {
      this.#bounds[at] = Infinity
      this.#bounds[at + 1] = -Infinity
    }
  }

  /** A key of the leaf has these numbers now. */
  add(leaf: number, main: number, created: number, version: number): void {
    const at = leaf * FLOATS
    this.#widen(at, main, main)
    this.#widen(at + 2, created, created)
    this.#widen(at + 4, version, version)
  }

  /** Keys of one leaf move to another. */
  addAll(from: number, to: number): void {
    const bounds = this.#bounds
    for (let i = 0; i < FLOATS; i += 2)
      this.#widen(to * FLOATS + i, bounds[from * FLOATS + i]!, bounds[from * FLOATS + i + 1]!)
  }

  #widen(at: number, least: number, greatest: number): void {
    const bounds = this.#bounds
    if (least < bounds[at]!) bounds[at] = least
    if (greatest > bounds[at + 1]!) bounds[at + 1] = greatest
  }

  /** Whether a number lies within the bounds of a leaf. */
  contains(leaf: number, field: NumberField, value: number): boolean {
    const at = leaf * FLOATS + places[field]
    return this.#bounds[at]! <= value && value <= this.#bounds[at + 1]!
  }

  /**
   * Whether the difference to `given` passes `test` for whatever number lies within the bounds.
   *
   * @param test looks at nothing but the sign of the difference
   */
  allPass(leaf: number, field: NumberField, given: number, test: (difference: number) => boolean): boolean {
    const at = leaf * FLOATS + places[field]
    const least = this.#bounds[at]! - given
    const greatest = this.#bounds[at + 1]! - given
    return test(least) && test(greatest) && (least > 0 || greatest < 0 || test(0))
  }
}
