/** Keys in a leaf; one with more is split in two. */
const LEAF_KEYS_MAX = 128

/** It never changes: another one takes its place. */
interface Leaf<Key, Value> {
  /** In order, at least one. */
  readonly keys: readonly Key[]
  readonly values: readonly Value[]
}

/**
 * A map whose keys are in order.
 *
 * A copy shares the leaves, and so takes microseconds even if there are 100,000 keys.
 */
export class SortedMap<Key, Value> {
  readonly #compare: (a: Key, b: Key) => number
  #leaves: Leaf<Key, Value>[] = []
  #size = 0

  constructor(compare: (a: Key, b: Key) => number) {
    this.#compare = compare
  }

  copy(): SortedMap<Key, Value> {
    const copy = new SortedMap<Key, Value>(this.#compare)
    copy.#leaves = this.#leaves.slice()
    copy.#size = this.#size
    return copy
  }

  get size(): number {
    return this.#size
  }

  get(key: Key): Value | undefined {
    const leaf = this.#leaves[this.#leafFor(key)]
    if (leaf === undefined) return undefined
    const at = this.#lastUpTo(key, leaf.keys)
    return leaf.keys[at] === key ? leaf.values[at] : undefined
  }

  /** @returns the value that was there before */
  set(key: Key, value: Value): Value | undefined {
    const place = this.#leafFor(key)
    const { keys, values } = this.#leaves[place] ?? { keys: [], values: [] }
    const at = this.#lastUpTo(key, keys)
    if (keys[at] === key) {
      this.#leaves[place] = { keys, values: values.with(at, value) }
      return values[at]
    }
    this.#size++
    const added = { keys: keys.toSpliced(at + 1, 0, key), values: values.toSpliced(at + 1, 0, value) }
    if (keys.length < LEAF_KEYS_MAX) {
      this.#leaves[place] = added
      return undefined
    }
    // Keys that only grow leave full leaves behind.
    const half = at + 1 === keys.length ? keys.length : keys.length >> 1
    this.#leaves.splice(place, 1, part(added, 0, half), part(added, half))
    return undefined
  }

  /** @returns the value that was there */
  delete(key: Key): Value | undefined {
    const place = this.#leafFor(key)
    const { keys, values } = this.#leaves[place] ?? { keys: [], values: [] }
    const at = this.#lastUpTo(key, keys)
    if (keys[at] !== key) return undefined
    this.#size--
    if (keys.length === 1) this.#leaves.splice(place, 1)
    else this.#leaves[place] = { keys: keys.toSpliced(at, 1), values: values.toSpliced(at, 1) }
    return values[at]
  }

  /** All entries, or those from a key on. Nothing may be changed meanwhile, except in a copy. */
  *entries(from?: Key): Generator<readonly [key: Key, value: Value]> {
    const first = from === undefined ? 0 : this.#leafFor(from)
    for (let place = first; place < this.#leaves.length; place++) {
      const { keys, values } = this.#leaves[place]!
      for (let i = 0; i < keys.length; i++)
        if (from === undefined || place > first || this.#compare(keys[i]!, from) >= 0)
          yield [keys[i]!, values[i]!]
    }
  }

  /** Where the leaf is that has a key, or would have it. */
  #leafFor(key: Key): number {
    let low = 0
    let high = this.#leaves.length
    while (high - low > 1) {
      const middle = (low + high) >>> 1
      if (this.#compare(this.#leaves[middle]!.keys[0]!, key) <= 0) low = middle
      else high = middle
    }
    return low
  }

  /** Where the last of `keys` is that does not come after `key`; -1 for none. */
  #lastUpTo(key: Key, keys: readonly Key[]): number {
    let low = -1
    let high = keys.length
    while (high - low > 1) {
      const middle = (low + high) >>> 1
      if (this.#compare(keys[middle]!, key) <= 0) low = middle
      else high = middle
    }
    return low
  }
}

function part<Key, Value>({ keys, values }: Leaf<Key, Value>, from: number, to?: number): Leaf<Key, Value> {
  return { keys: keys.slice(from, to), values: values.slice(from, to) }
}
