const LEAF_KEYS_MAX = 128

interface Leaf<Key, Value> {
  /** Sorted and never empty. */
  readonly keys: Key[]
  readonly values: Value[]
  /** Set once a copy of the map references this leaf. A shared leaf is immutable: writers replace it with a clone. */
  isShared: boolean
}

/**
 * An ordered map, stored as a sorted array of leaves. It grows one leaf at a time, whereas `Map` blocks the event
 * loop when it rehashes a million keys.
 *
 * Leaves are copy-on-write, so copying a map of 100,000 keys takes microseconds.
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
    for (const leaf of this.#leaves) leaf.isShared = true
    copy.#leaves = this.#leaves.slice()
    copy.#size = this.#size
    return copy
  }

  get size(): number {
    return this.#size
  }

  get firstKey(): Key | undefined {
    return this.#leaves[0]?.keys[0]
  }

  get lastKey(): Key | undefined {
    return this.#leaves.at(-1)?.keys.at(-1)
  }

  get(key: Key): Value | undefined {
    const leaf = this.#leaves[this.#leafFor(key)]
    if (leaf === undefined) return undefined
    const at = this.#lastUpTo(key, leaf.keys)
    return leaf.keys[at] === key ? leaf.values[at] : undefined
  }

  /** @returns the previous value */
  set(key: Key, value: Value): Value | undefined {
    if (this.#leaves.length === 0) this.#leaves.push({ keys: [], values: [], isShared: false })
    const leafIndex = this.#leafFor(key)
    const leaf = this.#own(leafIndex)
    const { keys, values } = leaf
    const at = this.#lastUpTo(key, keys)
    if (at >= 0 && keys[at] === key) {
      const before = values[at]
      values[at] = value
      return before
    }
    this.#size++
    insert(keys, at + 1, key)
    insert(values, at + 1, value)
    if (keys.length <= LEAF_KEYS_MAX) return undefined
    // Split at the end when appending, so that ascending keys leave full leaves instead of half-empty ones.
    const half = at + 1 === LEAF_KEYS_MAX ? LEAF_KEYS_MAX : LEAF_KEYS_MAX / 2
    this.#leaves.splice(leafIndex, 1, part(leaf, 0, half), part(leaf, half))
    return undefined
  }

  /** @returns the removed value */
  delete(key: Key): Value | undefined {
    const leafIndex = this.#leafFor(key)
    const leaf = this.#leaves[leafIndex]
    if (leaf === undefined) return undefined
    const at = this.#lastUpTo(key, leaf.keys)
    if (leaf.keys[at] !== key) return undefined
    const value = leaf.values[at]
    this.#remove(leafIndex, at, at + 1)
    return value
  }

  /** Deletes `[from, to)`; undefined `to` means unbounded. Fully covered leaves are dropped without a scan. */
  deleteRange(from: Key, to: Key | undefined): void {
    const leaves = this.#leaves
    if (leaves.length === 0 || (to !== undefined && this.#compare(from, to) >= 0)) return
    const first = this.#leafFor(from)
    const last = to === undefined ? leaves.length - 1 : this.#leafFor(to)
    const start = this.#countBefore(from, first)
    const end = to === undefined ? leaves[last]!.keys.length : this.#countBefore(to, last)
    if (first === last) {
      this.#remove(first, start, end)
      return
    }
    this.#remove(last, 0, end)
    for (const { keys } of leaves.splice(first + 1, last - first - 1)) this.#size -= keys.length
    this.#remove(first, start, leaves[first]!.keys.length)
  }

  /** Iterates in key order. The map must not be modified during iteration; a copy may be. */
  *entries(from?: Key): Generator<readonly [key: Key, value: Value]> {
    const first = from === undefined ? 0 : this.#leafFor(from)
    for (let leafIndex = first; leafIndex < this.#leaves.length; leafIndex++) {
      const { keys, values } = this.#leaves[leafIndex]!
      let i = 0
      if (from !== undefined && leafIndex === first) {
        i = this.#lastUpTo(from, keys)
        if (i < 0 || this.#compare(keys[i]!, from) < 0) i++
      }
      for (; i < keys.length; i++) yield [keys[i]!, values[i]!]
    }
  }

  /** Like `entries`, for the keys in runs of up to 128. */
  *keyRuns(): Generator<readonly Key[]> {
    for (const { keys } of this.#leaves) yield keys
  }

  #own(leafIndex: number): Leaf<Key, Value> {
    const leaf = this.#leaves[leafIndex]!
    return leaf.isShared ? (this.#leaves[leafIndex] = part(leaf, 0)) : leaf
  }

  /** Removes the entries `[from, to)` of a leaf, and the leaf itself if that empties it. */
  #remove(leafIndex: number, from: number, to: number): void {
    if (from >= to) return
    this.#size -= to - from
    if (to - from === this.#leaves[leafIndex]!.keys.length) this.#leaves.splice(leafIndex, 1)
    else {
      const { keys, values } = this.#own(leafIndex)
      keys.splice(from, to - from)
      values.splice(from, to - from)
    }
  }

  /** The number of keys in a leaf that are less than `key`. */
  #countBefore(key: Key, leafIndex: number): number {
    const { keys } = this.#leaves[leafIndex]!
    const at = this.#lastUpTo(key, keys)
    return keys[at] === key ? at : at + 1
  }

  /** The index of the leaf that contains `key`, or would contain it. */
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

  /** The index of the last key that is less than or equal to `key`; -1 if there is none. */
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
  return { keys: keys.slice(from, to), values: values.slice(from, to), isShared: false }
}

/** Several times faster than `splice`, especially near the end of the array. */
function insert<Item>(items: Item[], at: number, item: Item): void {
  for (let i = items.length; i > at; i--) items[i] = items[i - 1]!
  items[at] = item
}
