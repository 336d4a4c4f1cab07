/**
 * Range operations that need only the leaf summaries of key-order.ts, or one field per key. They are about a thousand
 * times faster than reading the range, so the requests queued behind them are barely delayed.
 */
import type { Limits } from '@etcd-ts/platform'
import type { KeyIndex } from './key-index.ts'
import type { NumberField } from './leaf-numbers.ts'

/** Size estimates see every key of the first 2 leaves, and every 8th key of the first 16 and of every 16th leaf. */
const LEAVES_SEEN_WHOLE = 2
const SLOTS_PER_KEY_SEEN = 8
const LEAVES_SEEN = 16
/** Visiting the lease of each key in a leaf costs as much as deleting this many leaves. */
const LEAVES_FOR_SEVERAL_LEASES = 32

/** An empty `rangeEnd` means the single key; a single zero byte means no upper bound. */
export interface KeyRange {
  readonly key: Uint8Array
  readonly rangeEnd: Uint8Array
}

/** The options of a range request that its size depends on most. */
interface SizedRange extends KeyRange {
  readonly revision?: bigint
  readonly limit?: bigint
  readonly keysOnly?: boolean
  readonly minModRevision?: bigint
  readonly maxModRevision?: bigint
  readonly minCreateRevision?: bigint
  readonly maxCreateRevision?: bigint
}

const NO_END = new Uint8Array(0)

export function singleKey(key: Uint8Array): KeyRange {
  return { key, rangeEnd: NO_END }
}

/** Whether `[from, to)` has more than about `keysMax` keys, including deleted ones. */
export function hasMore({ order }: KeyIndex, from: Uint8Array, to: Uint8Array, keysMax: number): boolean {
  order.seekRange(from, to)
  return order.isFar(keysMax)
}

/** Whether a range has too many keys or bytes to be read in one event-loop iteration. */
export function isLarge(
  index: KeyIndex,
  { key, rangeEnd, revision = 0n }: SizedRange,
  limits: Limits,
): boolean {
  if (rangeEnd.length === 0) return false
  return (
    hasMore(index, key, rangeEnd, limits.largeRows) ||
    estimateBytes(index, { key, rangeEnd, revision }) > limits.largeBytes
  )
}

/**
 * Whether a write should leave the pairs of a range to be read afterwards. Apply cannot wait for memory, and thousands
 * of writes may be applied at once, so this holds from a 64th of a large response.
 */
export function isWorthDeferring(index: KeyIndex, range: SizedRange, limits: Limits): boolean {
  return isLarge(index, range, limits) || estimateBytes(index, range) > limits.largeBytes / 64
}

/**
 * Whether any key of a range has changed at or after revision `since`. No compaction above `since` may have started,
 * because it removes deleted keys from the index.
 */
export function hasChanged(index: KeyIndex, range: KeyRange, since: number): boolean {
  return someChanged(index, range, since, () => true)
}

/** Like `hasChanged`, for the keys that pass `test`. It must not move the index's cursor. */
export function someChanged(
  index: KeyIndex,
  { key, rangeEnd }: KeyRange,
  since: number,
  test: (id: number) => boolean,
): boolean {
  const { order, table } = index
  if (rangeEnd.length === 0) {
    const id = table.find(key, 0, key.length)
    return id !== 0 && index.changedAt(id) >= since && test(id)
  }
  for (order.seekRange(key, rangeEnd); order.leaf >= 0; order.next()) {
    const { leaf } = order
    const isLast = leaf === order.endLeaf
    if (order.passPage(since - 1) >= 0) continue
    if (order.newest(leaf) >= since) {
      const end = isLast ? order.endSlot : order.count(leaf)
      for (let { slot } = order; slot < end; slot++) {
        const id = order.id(leaf, slot)
        if (index.changedAt(id) >= since && test(id)) return true
      }
    }
    if (isLast) break
  }
  return false
}

/** Estimates the bytes in the pairs of a range, from a sample. @param current the revision of a range that names none */
export function estimateBytes(index: KeyIndex, range: SizedRange, current = Infinity): number {
  const { key, rangeEnd, revision = 0n, limit = 0n } = range
  const { order } = index
  const atMain = revision > 0n ? Number(revision) : current
  if (rangeEnd.length === 0) {
    const id = index.find(key)
    return id === 0 ? 0 : pairLength(index, id, atMain, range)
  }
  let left = limit > 0n ? Number(limit) : Infinity
  let bytes = 0
  // The sample of one leaf also stands for the leaves up to the next sample.
  let seen = 0
  let seenPairs = 0
  let seenBytes = 0
  order.seekRange(key, rangeEnd)
  for (let leaves = 0; order.leaf >= 0 && left > 0; order.next()) {
    const { leaf, slot } = order
    const end = leaf === order.endLeaf ? order.endSlot : order.count(leaf)
    const isEmpty = order.live(leaf) === 0 && order.newest(leaf) <= atMain
    if (!isEmpty && end > slot) {
      if (leaves < LEAVES_SEEN || leaves % LEAVES_SEEN === 0) {
        const stride = leaves < LEAVES_SEEN_WHOLE ? 1 : SLOTS_PER_KEY_SEEN
        seen = seenPairs = seenBytes = 0
        for (let at = slot; at < end && seenPairs < left; at += stride, seen++) {
          const length = pairLength(index, order.id(leaf, at), atMain, range)
          if (length > 0) seenPairs++
          seenBytes += length
        }
      }
      leaves++
      const pairs = Math.min(left, ((end - slot) * seenPairs) / seen)
      if (pairs > 0) bytes += (pairs * seenBytes) / seenPairs
      left -= pairs
    }
    if (leaf === order.endLeaf) break
  }
  return Math.ceil(bytes)
}

function pairLength(index: KeyIndex, id: number, atMain: number, range: SizedRange): number {
  const length = index.rowLengthAt(id, atMain)
  if (length === 0 || !isWithin(index.main, range.minModRevision, range.maxModRevision)) return 0
  // The index has the create revision only of a key's latest row.
  const isLatest = index.mainOf(id) <= atMain
  if (isLatest && !isWithin(index.createdOf(id), range.minCreateRevision, range.maxCreateRevision)) return 0
  return range.keysOnly === true ? index.keyOf(id).length : length
}

/** A bound of 0 is no bound. */
function isWithin(revision: number, min = 0n, max = 0n): boolean {
  return (min === 0n || revision >= min) && (max === 0n || revision <= max)
}

export interface DeletedLeaves {
  readonly deleted: number
  /** The key to continue from: `from` itself if no leaf qualified, undefined at the end of the range. */
  readonly next: Uint8Array | undefined
}

export interface LeafLeases {
  /** Delete only the keys of this lease, which the caller must then revoke. 0n deletes all keys. */
  readonly only: bigint
  /**
   * Called at least once for each lease that loses keys. If omitted, leaves with leased keys are left to the caller.
   */
  readonly losing?: ((lease: bigint) => void) | undefined
}

/**
 * Deletes whole leaves from the start of `[from, to)`. Stops at a leaf that is only partly in the range, or whose
 * keys must be deleted individually, and after `leavesMax` leaves.
 *
 * @param sub the sub-revision of the first key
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
    if (hasLeases && losing !== undefined) seen += reportLeases(index, leaf, losing)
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

/** Reports the leases of a leaf's keys. @returns the extra cost, in leaves */
function reportLeases({ order, table }: KeyIndex, leaf: number, report: (lease: bigint) => void): number {
  const sole = order.soleLease(leaf)
  if (sole !== 0n) {
    report(sole)
    return 0
  }
  for (let slot = 0; slot < order.count(leaf); slot++) {
    const id = order.id(leaf, slot)
    if (table.hasLease(id)) report(table.lease(id))
  }
  return LEAVES_FOR_SEVERAL_LEASES
}

/** Returns a copy of the key at the cursor, or undefined at the end. */
function nextKey(index: KeyIndex): Uint8Array | undefined {
  const { order } = index
  return order.leaf < 0 ? undefined : new Uint8Array(index.keyOf(order.id(order.leaf, order.slot)))
}

export interface CheckedLeaves {
  readonly havePassed: boolean
  readonly isEmpty: boolean
  /** The key to continue from: `from` itself if no leaf qualified, undefined at the end of the range. */
  readonly next: Uint8Array | undefined
}

/**
 * Tests one field of the keys that are live at `atMain`, from the start of `[from, to)`. Stops at a leaf that has
 * changed after `atMain`. For most leaves, the bounds alone decide.
 *
 * @param test receives `value - given`, and may depend only on its sign
 * @param keysMax the approximate number of keys to examine; a leaf that its bounds decide counts as one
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
      // If the leaf has no live keys, its records may still be waiting for their tombstones.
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
