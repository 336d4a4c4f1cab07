/**
 * A map for ascending IDs with high churn, such as in-flight requests.
 *
 * V8's `Map` reallocates its table periodically. A discarded table still references its entries and the next table
 * until a full GC, so almost every value in a busy `Map` is promoted to the old generation. This map reuses its
 * arrays instead:
 *
 *     ids and values, ascending: removed ... removed | first ... end | free
 *
 * Slots between `first` and `end` may also be empty. Most lookups are for the first entry.
 */
export class AscendingMap<Value> {
  readonly #ids: number[] = []
  readonly #values: (Value | undefined)[] = []
  #first = 0
  #end = 0
  size = 0

  /** `id` must not be present. Amortized O(1) if it is greater than all other IDs, otherwise O(n). */
  add(id: number, value: Value): void {
    const ids = this.#ids
    const values = this.#values
    if (this.#end === ids.length && this.size * 2 <= this.#end) this.#closeGaps()
    let at = this.#end++
    // Insert before an emptied slot with the same ID, so that `#find` reaches the live entry first.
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

  /** Removes `id`. @returns its value, or undefined if it was absent */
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

  /** @returns the slot of `id`, which may be empty, or -1 */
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
