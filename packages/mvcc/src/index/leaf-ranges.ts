/**
 * Work on a range that needs only what the leaves of the key order know (key-order.ts), or one number of each key. It takes a
 * thousandth of the time that reading the range takes, so those who wait for it hardly notice.
 */
import type { Limits } from '@etcd-ts/platform'
import type { KeyIndex } from './key-index.ts'
import type { NumberField } from './leaf-numbers.ts'

/** To estimate the size of a range, every eighth key is looked at, in the first leaves and then in every sixteenth. */
const SLOTS_PER_KEY_SEEN = 8
const LEAVES_SEEN = 16
/** To look at the lease of each key of a leaf takes as long as to delete so many leaves. */
const LEAVES_FOR_SEVERAL_LEASES = 32

/** One key if the end is empty, and all from the key on if it is one zero byte. */
export interface KeyRange {
  readonly key: Uint8Array
  readonly rangeEnd: Uint8Array
}

/** Whether more than about `keysMax` keys lie in `[from, to)`, be they deleted. */
export function hasMore({ order }: KeyIndex, from: Uint8Array, to: Uint8Array, keysMax: number): boolean {
  order.seekRange(from, to)
  return order.isFar(keysMax)
}

/** Whether a range has too many keys, or bytes, to be read in one turn of the event loop. */
export function isLarge(index: KeyIndex, { key, rangeEnd }: KeyRange, limits: Limits): boolean {
  if (rangeEnd.length === 0) return false
  return (
    hasMore(index, key, rangeEnd, limits.largeRows) ||
    estimateBytes(index, key, rangeEnd, Infinity, false) > limits.largeBytes
  )
}

/**
 * Whether revision `since` or a later one has changed a key of a range. No compaction above `since` may have begun: that would
 * remove deleted keys from the index.
 */
export function hasChanged(index: KeyIndex, { key, rangeEnd }: KeyRange, since: number): boolean {
  const { order, table } = index
  if (rangeEnd.length === 0) {
    const id = table.find(key, 0, key.length)
    return id !== 0 && index.changedAt(id) >= since
  }
  for (order.seekRange(key, rangeEnd); order.leaf >= 0; order.next()) {
    const { leaf } = order
    const isLast = leaf === order.endLeaf
    if (order.passPage(since - 1) >= 0) continue
    if (order.newest(leaf) >= since) {
      const end = isLast ? order.endSlot : order.count(leaf)
      for (let { slot } = order; slot < end; slot++)
        if (index.changedAt(order.id(leaf, slot)) >= since) return true
    }
    if (isLast) break
  }
  return false
}

/** Estimates the size of the newest rows of the first `limit` keys of `[from, to)`, in bytes, from a few of them. */
export function estimateBytes(
  index: KeyIndex,
  from: Uint8Array,
  to: Uint8Array,
  limit: number,
  keysOnly: boolean,
): number {
  const { order } = index
  let keys = 0
  let seen = 0
  let seenBytes = 0
  order.seekRange(from, to)
  for (let leaves = 0; order.leaf >= 0 && keys < limit; leaves++) {
    const { leaf, slot } = order
    const end = leaf === order.endLeaf ? order.endSlot : order.count(leaf)
    keys += Math.max(0, end - slot)
    if (leaves < LEAVES_SEEN || leaves % LEAVES_SEEN === 0) {
      for (let at = slot; at < end; at += SLOTS_PER_KEY_SEEN, seen++) {
        const id = order.id(leaf, at)
        seenBytes += keysOnly ? index.keyOf(id).length : index.rowLengthOf(id)
      }
    }
    if (leaf === order.endLeaf) break
    order.next()
  }
  return seen === 0 ? 0 : Math.ceil((Math.min(keys, limit) * seenBytes) / seen)
}

/** The result of `deleteLeaves`. */
export interface DeletedLeaves {
  /** Number of keys. */
  readonly deleted: number
  /** The key to go on from: `from` itself if there was no such leaf, and undefined when that was all. */
  readonly next: Uint8Array | undefined
}

/** What `deleteLeaves` does about leases. */
export interface LeafLeases {
  /** The lease whose keys are deleted, and no others; it has to end afterwards. 0n for all keys. */
  readonly only: bigint
  /** Is told each lease that loses keys, once or more. Without it, the keys that have a lease are left to the caller. */
  readonly losing?: ((lease: bigint) => void) | undefined
}

/**
 * Deletes the leaves at the beginning of `[from, to)` whose keys need not be deleted one by one. It ends before a leaf that is not
 * wholly in the range, or whose keys are left to the caller.
 *
 * @param sub of the first key; the others follow
 * @param leavesMax leaves to look at
 */
export function deleteLeaves(
  index: KeyIndex,
  from: Uint8Array,
  to: Uint8Array,
  { only, losing }: LeafLeases,
  main: number,
  sub: number,
  leavesMax: number,
): DeletedLeaves {
  const { order } = index
  order.seekRange(from, to)
  if (order.slot > 0) return { deleted: 0, next: from }
  let deleted = 0
  let seen = 0
  for (; seen < leavesMax && order.leaf !== order.endLeaf; seen++) {
    const { leaf } = order
    const hasLeases = order.leased(leaf) > 0
    if (hasLeases && losing !== undefined) seen += tellLeases(index, leaf, losing)
    else if (hasLeases && (only === 0n || !order.isLeasedBy(leaf, only))) break
    const live = order.live(leaf)
    if (live > 0 && (hasLeases || only === 0n)) {
      index.deleteLeaf(leaf, main, sub + deleted)
      deleted += live
    }
    order.next()
  }
  return { deleted, next: seen === 0 && order.leaf >= 0 ? from : nextKey(index) }
}

/** Tells the leases that the keys of a leaf have. @returns as how many more leaves that counts */
function tellLeases({ order, table }: KeyIndex, leaf: number, tell: (lease: bigint) => void): number {
  const sole = order.soleLease(leaf)
  if (sole !== 0n) {
    tell(sole)
    return 0
  }
  for (let slot = 0; slot < order.count(leaf); slot++) {
    const id = order.id(leaf, slot)
    if (table.hasLease(id)) tell(table.lease(id))
  }
  return LEAVES_FOR_SEVERAL_LEASES
}

/** The key at which the order stands, or undefined at its end. */
function nextKey(index: KeyIndex): Uint8Array | undefined {
  const { order } = index
  return order.leaf < 0 ? undefined : new Uint8Array(index.keyOf(order.id(order.leaf, order.slot)))
}

/** The result of `checkNumbers`. */
export interface CheckedLeaves {
  /** Whether all numbers have passed. */
  readonly havePassed: boolean
  /** Whether there was no key that can be read. */
  readonly isEmpty: boolean
  /** The key to go on from: `from` itself if there was no such leaf, and undefined when that was all. */
  readonly next: Uint8Array | undefined
}

/**
 * Checks one number of each key at the beginning of `[from, to)` that can be read at `atMain`. It ends before a leaf with newer
 * revisions. Of most leaves the bounds of their numbers say enough.
 *
 * @param test is called with the difference of a number and `given`, and looks only at its sign
 * @param keysMax about so many keys to look at; a leaf whose bounds say enough counts as one
 */
export function checkNumbers(
  index: KeyIndex,
  from: Uint8Array,
  to: Uint8Array,
  atMain: number,
  field: NumberField,
  given: number,
  test: (difference: number) => boolean,
  keysMax: number,
): CheckedLeaves {
  const { order, table } = index
  let isEmpty = true
  let looked = 0
  order.seekRange(from, to)
  while (looked < keysMax && order.leaf >= 0 && order.newest(order.leaf) <= atMain) {
    const { leaf } = order
    const isLast = leaf === order.endLeaf
    const end = isLast ? order.endSlot : order.count(leaf)
    if (!isLast && order.slot === 0 && order.numbers.allPass(leaf, field, given, test)) {
      looked++
      isEmpty &&= order.live(leaf) === 0
    } else {
      looked += end - order.slot
      // If none can be read, the keys may not have their deletions yet.
      for (let { slot } = order; slot < end && order.live(leaf) > 0; slot++) {
        const id = order.id(leaf, slot)
        if (!table.isLive(id)) continue
        isEmpty = false
        if (!test(table.float(id, field) - given)) return { havePassed: false, isEmpty, next: undefined }
      }
    }
    if (isLast) return { havePassed: true, isEmpty, next: undefined }
    order.next()
  }
  return { havePassed: true, isEmpty, next: looked === 0 && order.leaf >= 0 ? from : nextKey(index) }
}
