import { ApiError, type authpb, compareEnds, isOpenEnd } from '@etcd-ts/api'
import { unpooledConcat } from '@etcd-ts/platform/unpooled'

/** Equivalent to `Buffer.compare`, whose call overhead dominates for keys of typical length. */
function compareKeys(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length)
  for (let i = 0; i < length; i++) if (a[i] !== b[i]) return a[i]! - b[i]!
  return a.length - b.length
}

/** Appended to a key, gives its immediate successor. */
const NEXT = Uint8Array.of(0)

interface KeyRange {
  readonly from: Uint8Array
  /** Exclusive. Undefined means unbounded. */
  to: Uint8Array | undefined
}

/**
 * Validates a permission before it is granted. etcd before 3.4.25 and 3.5.8 accepted empty ranges, so stored roles
 * may contain them; they cover no keys.
 *
 * @throws ApiError `permissionNotGiven`, `invalidAuthManagement`
 */
export function checkPermission(permission: authpb.Permission | undefined): asserts permission {
  if (permission === undefined) throw new ApiError('permissionNotGiven')
  if (!hasKeys(permission)) throw new ApiError('invalidAuthManagement')
}

/** Whether a permission or request names a single key, a non-empty range or an open-ended range. */
export function hasKeys({ key, rangeEnd }: Pick<authpb.Permission, 'key' | 'rangeEnd'>): boolean {
  if (key.length === 0) return false
  return rangeEnd.length === 0 || isOpenEnd(rangeEnd) || compareKeys(key, rangeEnd) < 0
}

/** A union of permissions. Overlapping and adjacent ranges are merged, so a covered range lies within one. */
export class KeyRanges {
  /** Invariant: sorted, disjoint and not adjacent. */
  readonly #ranges: KeyRange[] = []

  constructor(permissions: readonly authpb.Permission[]) {
    const sorted = permissions.filter(hasKeys).sort((a, b) => compareKeys(a.key, b.key))
    for (const { key, rangeEnd } of sorted) {
      const to = isOpenEnd(rangeEnd)
        ? undefined
        : rangeEnd.length > 0
          ? rangeEnd
          : unpooledConcat([key, NEXT])
      const last = this.#ranges.at(-1)
      if (last === undefined || (last.to !== undefined && compareKeys(last.to, key) < 0))
        this.#ranges.push({ from: key, to })
      else if (last.to !== undefined && (to === undefined || compareKeys(last.to, to) < 0)) last.to = to
    }
  }

  /** Whether all of `[key, rangeEnd)` is covered. @param rangeEnd as in a request: empty means the single key */
  covers(key: Uint8Array, rangeEnd: Uint8Array): boolean {
    const range = this.#lastFrom(key)
    if (range === undefined) return false
    if (range.to === undefined) return true
    if (compareKeys(key, range.to) >= 0) return false
    return rangeEnd.length === 0 || (!isOpenEnd(rangeEnd) && compareKeys(rangeEnd, range.to) <= 0)
  }

  /** The covered parts of `[from, to)`, in ascending order. @param to undefined means unbounded */
  within(from: Uint8Array, to: Uint8Array | undefined): KeyRange[] {
    return this.#ranges
      .map((range) => ({
        from: compareKeys(range.from, from) > 0 ? range.from : from,
        to: compareEnds(range.to, to) < 0 ? range.to : to,
      }))
      .filter((range) => compareEnds(range.from, range.to) < 0)
  }

  /** The last range that starts at or before `key`. */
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
