import { ApiError, type authpb, isOpenEnd } from '@etcd-ts/api'

/** Compares two keys, as `Buffer.compare` does. For keys of the usual length, calling that takes longer. */
function compareKeys(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length)
  for (let i = 0; i < length; i++) if (a[i] !== b[i]) return a[i]! - b[i]!
  return a.length - b.length
}

/** Behind a key, it makes the next possible key. */
const NEXT = Uint8Array.of(0)

interface KeyRange {
  readonly from: Uint8Array
  /** Exclusive; undefined for no upper end. */
  to: Uint8Array | undefined
}

/**
 * Checks a permission before it is granted. Etcd before 3.4.25 and 3.5.8 granted those with an empty range, too; they cover
 * nothing.
 *
 * @throws ApiError `permissionNotGiven`, `invalidAuthManagement`
 */
export function checkPermission(permission: authpb.Permission | undefined): asserts permission {
  if (permission === undefined) throw new ApiError('permissionNotGiven')
  if (!hasKeys(permission)) throw new ApiError('invalidAuthManagement')
}

/** Whether a permission is for a key, a range that is not empty, or everything from a key on. */
function hasKeys({ key, rangeEnd }: authpb.Permission): boolean {
  if (key.length === 0) return false
  return rangeEnd.length === 0 || isOpenEnd(rangeEnd) || compareKeys(key, rangeEnd) < 0
}

/** The keys that some permissions cover together: ranges that overlap or touch are one. */
export class KeyRanges {
  /** In ascending order, with a gap between any two. */
  readonly #ranges: KeyRange[] = []

  constructor(permissions: readonly authpb.Permission[]) {
    const sorted = permissions.filter(hasKeys).sort((a, b) => compareKeys(a.key, b.key))
    for (const { key, rangeEnd } of sorted) {
      const to = isOpenEnd(rangeEnd) ? undefined : rangeEnd.length > 0 ? rangeEnd : Buffer.concat([key, NEXT])
      const last = this.#ranges.at(-1)
      if (last === undefined || (last.to !== undefined && compareKeys(last.to, key) < 0))
        this.#ranges.push({ from: key, to })
      else if (last.to !== undefined && (to === undefined || compareKeys(last.to, to) < 0)) last.to = to
    }
  }

  /** Whether all of `[key, rangeEnd)` is covered. @param rangeEnd as in a request: empty for the key alone */
  covers(key: Uint8Array, rangeEnd: Uint8Array): boolean {
    const range = this.#lastFrom(key)
    if (range === undefined) return false
    if (range.to === undefined) return true
    if (compareKeys(key, range.to) >= 0) return false
    return rangeEnd.length === 0 || (!isOpenEnd(rangeEnd) && compareKeys(rangeEnd, range.to) <= 0)
  }

  /** The last range that begins at `key` or before it. */
  #lastFrom(key: Uint8Array): KeyRange | undefined {
    let low = 0
    let high = this.#ranges.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (compareKeys(this.#ranges[middle]!.from, key) <= 0) low = middle + 1
      else high = middle
    }
    return this.#ranges[low - 1]
  }
}
