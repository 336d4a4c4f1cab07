/**
 * Work on a range that needs only what the leaves of the key order know (key-order.ts), or one number of each key. It takes a
 * thousandth of the time that reading the range takes, so those who wait for it hardly notice.
 */
import type { KeyIndex } from './key-index.ts'
import type { NumberField } from './leaf-numbers.ts'

/** To estimate the size of a range, every eighth key is looked at, in the first leaves and then in every sixteenth. */
const SLOTS_PER_KEY_SEEN = 8
const LEAVES_SEEN = 16

/** Whether more than about `keysMax` keys lie in `[from, to)`, be they deleted. */
export function hasMore({ order }: KeyIndex, from: Uint8Array, to: Uint8Array, keysMax: number): boolean {
  order.seekRange(from, to)
  return order.isFar(keysMax)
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

/**
 * Deletes the leaves at the beginning of `[from, to)` whose keys need not be looked at. It ends before a leaf that is not wholly in
 * the range, or whose keys have to be taken from their leases.
 *
 * @param lease 0n, or the lease whose keys are deleted, and no others; it has to end afterwards
 * @param sub of the first key; the others follow
 * @param leavesMax leaves to look at
 */
export function deleteLeaves(
  index: KeyIndex,
  from: Uint8Array,
  to: Uint8Array,
  lease: bigint,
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
    if (hasLeases && (lease === 0n || !order.isLeasedBy(leaf, lease))) break
    const live = order.live(leaf)
    if (live > 0 && (hasLeases || lease === 0n)) {
      index.deleteLeaf(leaf, main, sub + deleted)
      deleted += live
    }
    order.next()
  }
  return { deleted, next: seen === 0 && order.leaf >= 0 ? from : nextKey(index) }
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
