import type { etcdts } from '@etcd-ts/api'

/** These two bound the memory of a tally and the size of its response. */
export const ROWS_MAX = 5000
const NAME_BYTES_MAX = 1024
const SLASH = 0x2f

/** The sums for the first `length` bytes of a key, which are `depth` levels below the requested prefix. */
interface Sums {
  readonly length: number
  readonly depth: number
  keys: number
  liveBytes: number
  historyBytes: number
}

/**
 * Computes a `UsageResponse` from the sizes of keys. The server feeds it from its index, and the client from ordinary reads.
 *
 * Keys arrive in ascending order, so the keys of a prefix are adjacent. It therefore sums only the prefixes of the latest key,
 * and keeps only the largest of those that are complete.
 */
export class UsageTally {
  readonly #request: etcdts.UsageRequest
  /** The requested prefix, then each level of the latest key. A level's sums reach the one above when it is closed. */
  readonly #open: Sums[]
  /** The bytes of the deepest open level. */
  readonly #path = new Uint8Array(NAME_BYTES_MAX)
  readonly #prefixes: Largest
  readonly #keys: Largest

  constructor(request: etcdts.UsageRequest) {
    this.#request = request
    this.#open = [emptySums(request.prefix.length, 0)]
    this.#path.set(request.prefix.subarray(0, NAME_BYTES_MAX))
    this.#prefixes = new Largest(request.prefixesMax)
    this.#keys = new Largest(request.keysMax)
  }

  /**
   * Counts the key `bytes[start, start + length)`, which must have the prefix and sort after all earlier keys.
   *
   * @param liveBytes 0 for a deleted key
   */
  add(bytes: Uint8Array, start: number, length: number, liveBytes: number, historyBytes: number): void {
    const { prefix, depth, directKeys } = this.#request
    const path = this.#path
    const end = Math.min(length, NAME_BYTES_MAX)
    let level = this.#open.at(-1)!
    let shared = prefix.length
    while (shared < level.length && shared < end && path[shared] === bytes[start + shared]) shared++
    while (level.length > shared) level = this.#close()
    for (let at = level.length; at < end && level.depth < depth; at++) {
      path[at] = bytes[start + at]!
      // A leading slash is no level of its own: the first level of `/a/b` is `/a/`.
      const isLeading = at === level.length && (at === 0 || path[at - 1] === SLASH)
      if (path[at] === SLASH && !isLeading) this.#open.push((level = emptySums(at + 1, level.depth + 1)))
    }
    const keys = liveBytes > 0 ? 1 : 0
    level.keys += keys
    level.liveBytes += liveBytes
    level.historyBytes += historyBytes
    if (directKeys && level.depth > 0) return
    this.#keys.offer(bytes, start, { length, depth: 0, keys, liveBytes, historyBytes })
  }

  /** Closes the deepest level. @returns the one above it */
  #close(): Sums {
    const level = this.#open.pop()!
    const above = this.#open.at(-1)!
    above.keys += level.keys
    above.liveBytes += level.liveBytes
    above.historyBytes += level.historyBytes
    this.#prefixes.offer(this.#path, 0, level)
    return above
  }

  /** Returns the figures. No key may be added afterwards. */
  finish(): etcdts.UsageResponseInit {
    while (this.#open.length > 1) this.#close()
    return {
      total: rowOf(this.#path, 0, this.#open[0]!),
      prefixes: this.#prefixes.rows,
      keys: this.#keys.rows,
      prefixesOmitted: this.#prefixes.omitted,
      keysOmitted: this.#keys.omitted,
    }
  }
}

/** The largest of the rows offered. Among equals the higher level wins, so no prefix is listed without those above it. */
class Largest {
  readonly #countMax: number
  /** Largest first. */
  readonly #kept: { readonly size: number; readonly depth: number; readonly row: etcdts.UsageRow }[] = []
  #offered = 0

  constructor(countMax: number) {
    this.#countMax = Math.min(countMax, ROWS_MAX)
  }

  get rows(): etcdts.UsageRow[] {
    return this.#kept.map(({ row }) => row)
  }

  get omitted(): number {
    return this.#offered - this.#kept.length
  }

  offer(bytes: Uint8Array, start: number, sums: Sums): void {
    const kept = this.#kept
    const size = sums.liveBytes + sums.historyBytes
    const { depth } = sums
    this.#offered++
    if (kept.length === this.#countMax && (kept.length === 0 || !this.#beats(size, depth, kept.length - 1)))
      return
    let low = 0
    for (let high = kept.length; low < high;) {
      const middle = (low + high) >>> 1
      if (this.#beats(size, depth, middle)) high = middle
      else low = middle + 1
    }
    kept.splice(low, 0, { size, depth, row: rowOf(bytes, start, sums) })
    if (kept.length > this.#countMax) kept.pop()
  }

  #beats(size: number, depth: number, place: number): boolean {
    const other = this.#kept[place]!
    return size > other.size || (size === other.size && depth < other.depth)
  }
}

function emptySums(length: number, depth: number): Sums {
  return { length, depth, keys: 0, liveBytes: 0, historyBytes: 0 }
}

function rowOf(
  bytes: Uint8Array,
  start: number,
  { length, keys, liveBytes, historyBytes }: Sums,
): etcdts.UsageRow {
  const name = new Uint8Array(bytes.subarray(start, start + Math.min(length, NAME_BYTES_MAX)))
  return { name, keys, liveBytes, historyBytes, nameTruncated: length > NAME_BYTES_MAX }
}
