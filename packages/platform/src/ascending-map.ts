/**
 * A map for ids that count up, whose entries come and go all the time.
 *
 * `Map` makes a new table every now and then. Tables that are no longer in use keep the entries that they once had, and the
 * next table, until a full garbage collection: nearly everything that was ever in a busy map gets old. This one keeps its place.
 *
 *     ids and values, ascending: gone ... gone | first ... end | free
 *
 * Values in between may be gone, too. Mostly the first one is asked for.
 */
export class AscendingMap<Value> {
  readonly #ids: number[] = []
  readonly #values: (Value | undefined)[] = []
  #first = 0
  #end = 0
  size = 0

  /** Adds a value with an id that is not there. Only ids above all others are fast. */
  add(id: number, value: Value): void {
    const ids = this.#ids
    const values = this.#values
    if (this.#end === ids.length && this.size * 2 <= this.#end) this.#closeGaps()
    let at = this.#end++
    // Before the place of an earlier value with the same id, so that it is the first that is found.
    for (; at > this.#first && ids[at - 1]! >= id; at--) {
      ids[at] = ids[at - 1]!
      values[at] = values[at - 1]
    }
    ids[at] = id
    values[at] = value
    this.size++
  }

  get(id: number): Value | undefined {
    const at = this.#find(id)
    return at < 0 ? undefined : this.#values[at]
  }

  /** Removes the value of `id`. @returns the value, or undefined if there was none */
  take(id: number): Value | undefined {
    const values = this.#values
    const at = this.#find(id)
    const value = at < 0 ? undefined : values[at]
    if (value === undefined) return undefined
    values[at] = undefined
    if (--this.size === 0) this.#first = this.#end = 0
    else while (values[this.#first] === undefined) this.#first++
    return value
  }

  /** The lowest id, or undefined if there is none. */
  get firstId(): number | undefined {
    return this.size === 0 ? undefined : this.#ids[this.#first]
  }

  /** All ids, ascending. */
  ids(): number[] {
    return this.#ids
      .slice(this.#first, this.#end)
      .filter((_, i) => this.#values[this.#first + i] !== undefined)
  }

  /** All values in the order of their ids. */
  values(): Value[] {
    return this.#values.slice(this.#first, this.#end).filter((value) => value !== undefined)
  }

  clear(): void {
    this.#values.fill(undefined)
    this.size = this.#first = this.#end = 0
  }

  /** @returns the place of `id`, whose value may be gone, or -1 */
  #find(id: number): number {
    const ids = this.#ids
    let low = this.#first
    if (low === this.#end) return -1
    if (ids[low] === id) return low
    let high = this.#end
    while (low < high) {
      const middle = (low + high) >>> 1
      if (ids[middle]! < id) low = middle + 1
      else high = middle
    }
    return low < this.#end && ids[low] === id ? low : -1
  }

  #closeGaps(): void {
    const ids = this.#ids
    const values = this.#values
    let kept = 0
    for (let at = this.#first; at < this.#end; at++) {
      const value = values[at]
      if (value === undefined) continue
      values[at] = undefined
      ids[kept] = ids[at]!
      values[kept++] = value
    }
    this.#first = 0
    this.#end = kept
  }
}
