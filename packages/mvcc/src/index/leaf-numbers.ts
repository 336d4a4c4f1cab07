import { CREATED, MAIN, VERSION } from './key-table.ts'

/** The numeric fields of a key that a txn can compare. */
export type NumberField = typeof MAIN | typeof CREATED | typeof VERSION

/** The offset of each field's minimum and maximum among the six floats of a leaf. */
const places = { [MAIN]: 0, [CREATED]: 2, [VERSION]: 4 }
const FLOATS = 6
const LEAVES_INITIAL = 512

/**
 * Bounds on the mod revision, create revision and version of each leaf's keys, so that a compare over a large range
 * can skip whole leaves. Bounds only widen when a key changes or is deleted, so they are conservative.
 */
export class LeafNumbers {
  #bounds = new Float64Array(LEAVES_INITIAL * FLOATS)

  get byteLength(): number {
    return this.#bounds.byteLength
  }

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

  /** Widens the bounds of a leaf to include a key's new values. */
  add(leaf: number, main: number, created: number, version: number): void {
    const at = leaf * FLOATS
    this.#widen(at, main, main)
    this.#widen(at + 2, created, created)
    this.#widen(at + 4, version, version)
  }

  /** Widens the bounds of leaf `to` to include those of `from`. */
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

  contains(leaf: number, field: NumberField, value: number): boolean {
    const at = leaf * FLOATS + places[field]
    return this.#bounds[at]! <= value && value <= this.#bounds[at + 1]!
  }

  /** Whether `test(value - given)` holds for every value within the bounds. `test` may depend only on the sign. */
  allPass(leaf: number, field: NumberField, given: number, test: (difference: number) => boolean): boolean {
    const at = leaf * FLOATS + places[field]
    const least = this.#bounds[at]! - given
    const greatest = this.#bounds[at + 1]! - given
    return test(least) && test(greatest) && (least > 0 || greatest < 0 || test(0))
  }
}
