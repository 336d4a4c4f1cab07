/**
 * Stores each key's older revisions (all but the latest) outside the JavaScript heap.
 *
 *     slab of slots:   slot = main (float64), sub with TOMBSTONE_BIT (uint32), total (float64)
 *     block:           2, 4, 8 ... 1024 slots in ascending revision order, after a header slot:
 *                      main = the next older block or 0; sub = log2(slots) << 24 | number of revisions
 *     history:         the slot number of its newest block, or 0 if it is empty
 *
 * A full block is replaced by one of twice the size, up to 1,024 slots; after that, a new block is linked in front. A
 * search therefore visits one block per thousand revisions.
 *
 * `total` is a running total of the sizes of the key's rows, and a header has the total before its block. The size of
 * any run of revisions is thus one subtraction.
 */
import { invariant } from './invariant.ts'

/** Set in the `sub` of a tombstone. */
export const TOMBSTONE_BIT = 0x8000_0000

const SLAB_BITS = 16
const SLAB_SLOTS = 1 << SLAB_BITS
const SLOT_MASK = SLAB_SLOTS - 1
const CLASS_MIN = 1
const CLASS_MAX = 10
const COUNT_MASK = 0xff_ffff
/** Slot 0 is reserved to mean "no block". */
const FIRST_SLOT = 1 << CLASS_MIN

export class RevisionHistory {
  readonly #mains: Float64Array[] = []
  readonly #subs: Uint32Array[] = []
  readonly #totals: Float64Array[] = []
  readonly #free: number[][] = Array.from({ length: CLASS_MAX + 1 }, () => [])
  /** The first slot that has never been allocated. */
  #next = FIRST_SLOT
  /** The result of `find` and `last`. */
  main = 0
  /** Includes TOMBSTONE_BIT. */
  sub = 0
  /** The size of the row that `bytesAfter` has found, or 0. */
  foundBytes = 0

  constructor() {
    this.#addSlab()
  }

  get byteLength(): number {
    return this.#mains.length * SLAB_SLOTS * 20
  }

  #addSlab(): void {
    this.#mains.push(new Float64Array(SLAB_SLOTS))
    this.#subs.push(new Uint32Array(SLAB_SLOTS))
    this.#totals.push(new Float64Array(SLAB_SLOTS))
  }

  #allocate(sizeClass: number): number {
    const freed = this.#free[sizeClass]!.pop()
    if (freed !== undefined) return freed
    const slots = 1 << sizeClass
    // Blocks are aligned to their size, so none crosses a slab boundary. The alignment gap goes on the free list.
    const block = (this.#next + slots - 1) & -slots
    for (let hole = this.#next; hole < block; hole += 2) this.#free[CLASS_MIN]!.push(hole)
    if (block + slots > this.#mains.length * SLAB_SLOTS) this.#addSlab()
    this.#next = block + slots
    return block
  }

  #newBlock(sizeClass: number, older: number): number {
    const block = this.#allocate(sizeClass)
    this.#setHead(block, sizeClass, 0, older)
    return block
  }

  #setHead(block: number, sizeClass: number, count: number, older: number): void {
    this.#mains[block >>> SLAB_BITS]![block & SLOT_MASK] = older
    this.#subs[block >>> SLAB_BITS]![block & SLOT_MASK] = (sizeClass << 24) | count
  }

  #older(block: number): number {
    return this.#mains[block >>> SLAB_BITS]![block & SLOT_MASK]!
  }

  #count(block: number): number {
    return this.#subs[block >>> SLAB_BITS]![block & SLOT_MASK]! & COUNT_MASK
  }

  #class(block: number): number {
    return this.#subs[block >>> SLAB_BITS]![block & SLOT_MASK]! >>> 24
  }

  /** The running total after the first `count` revisions of a block. */
  #total(block: number, count = this.#count(block)): number {
    return this.#totals[block >>> SLAB_BITS]![(block & SLOT_MASK) + count]!
  }

  #release(block: number): void {
    this.#free[this.#class(block)]!.push(block)
  }

  /** Moves the newest `count` revisions of `block` into a new block of the given class and frees `block`. */
  #move(block: number, sizeClass: number, count: number, older: number): number {
    const target = this.#newBlock(sizeClass, older)
    const from = (block & SLOT_MASK) + 1 + this.#count(block) - count
    const to = (target & SLOT_MASK) + 1
    const mains = this.#mains[block >>> SLAB_BITS]!
    const subs = this.#subs[block >>> SLAB_BITS]!
    this.#mains[target >>> SLAB_BITS]!.set(mains.subarray(from, from + count), to)
    this.#subs[target >>> SLAB_BITS]!.set(subs.subarray(from, from + count), to)
    const totals = this.#totals[block >>> SLAB_BITS]!
    this.#totals[target >>> SLAB_BITS]!.set(totals.subarray(from - 1, from + count), to - 1)
    this.#setHead(target, sizeClass, count, older)
    this.#release(block)
    return target
  }

  /** Appends a revision that is newer than all others, and whose row has `bytes`. @returns the history's new handle */
  push(history: number, main: number, sub: number, bytes: number): number {
    const total = history === 0 ? 0 : this.#total(history)
    let block = history
    let count = 0
    if (block === 0) block = this.#newBlock(CLASS_MIN, 0)
    else {
      count = this.#count(block)
      const sizeClass = this.#class(block)
      if (count + 1 === 1 << sizeClass) {
        if (sizeClass < CLASS_MAX) block = this.#move(block, sizeClass + 1, count, this.#older(block))
        else {
          block = this.#newBlock(CLASS_MAX, block)
          count = 0
        }
      }
    }
    const slot = (block & SLOT_MASK) + 1 + count
    this.#mains[block >>> SLAB_BITS]![slot] = main
    this.#subs[block >>> SLAB_BITS]![slot] = sub
    this.#subs[block >>> SLAB_BITS]![block & SLOT_MASK]!++
    const totals = this.#totals[block >>> SLAB_BITS]!
    totals[slot - 1] = total // for the header of a new block
    totals[slot] = total + bytes
    return block
  }

  /** Finds the latest revision at or before `atMain`. @returns false if there is none */
  find(history: number, atMain: number): boolean {
    for (let block = history; block !== 0; block = this.#older(block)) {
      const mains = this.#mains[block >>> SLAB_BITS]!
      const first = (block & SLOT_MASK) + 1
      if (mains[first]! > atMain) continue
      const slot = lastNotAbove(mains, first, this.#count(block), atMain)
      this.main = mains[slot]!
      this.sub = this.#subs[block >>> SLAB_BITS]![slot]!
      return true
    }
    return false
  }

  /** Like `find`, and sets `foundBytes`. @returns the size of the rows of all later revisions */
  bytesAfter(history: number, atMain: number): number {
    this.foundBytes = 0
    let later = 0
    for (let block = history; block !== 0; block = this.#older(block)) {
      const mains = this.#mains[block >>> SLAB_BITS]!
      const first = (block & SLOT_MASK) + 1
      if (mains[first]! > atMain) {
        later += this.#total(block) - this.#total(block, 0)
        continue
      }
      const slot = lastNotAbove(mains, first, this.#count(block), atMain)
      const totals = this.#totals[block >>> SLAB_BITS]!
      this.main = mains[slot]!
      this.sub = this.#subs[block >>> SLAB_BITS]![slot]!
      this.foundBytes = totals[slot]! - totals[slot - 1]!
      return later + this.#total(block) - totals[slot]!
    }
    return later
  }

  last(history: number): boolean {
    return this.find(history, Infinity)
  }

  hasTombstoneAt(history: number, main: number): boolean {
    for (let block = history; block !== 0; block = this.#older(block)) {
      const mains = this.#mains[block >>> SLAB_BITS]!
      const first = (block & SLOT_MASK) + 1
      for (let slot = first + this.#count(block) - 1; slot >= first; slot--) {
        if (mains[slot]! < main) return false
        if (mains[slot] === main && this.#subs[block >>> SLAB_BITS]![slot]! >= TOMBSTONE_BIT) return true
      }
    }
    return false
  }

  /**
   * Drops what a compaction at `atMain` makes unreadable: everything before the latest revision at or before
   * `atMain`, and that revision too if it is a tombstone before `atMain`.
   *
   * @returns the history's new handle
   */
  compact(history: number, atMain: number): number {
    let newer = 0
    for (let block = history; block !== 0;) {
      const older = this.#older(block)
      const mains = this.#mains[block >>> SLAB_BITS]!
      const first = (block & SLOT_MASK) + 1
      if (mains[first]! > atMain) {
        newer = block
        block = older
        continue
      }
      const count = this.#count(block)
      let kept = lastNotAbove(mains, first, count, atMain)
      if (mains[kept]! < atMain && this.#subs[block >>> SLAB_BITS]![kept]! >= TOMBSTONE_BIT) kept++
      this.free(older)
      const replaced = this.#shrink(block, first + count - kept)
      if (newer === 0) return replaced
      this.#mains[newer >>> SLAB_BITS]![newer & SLOT_MASK] = replaced
      return history
    }
    return history
  }

  /** Keeps the newest `count` revisions of the oldest block. @returns its possibly new place, or 0 if empty */
  #shrink(block: number, count: number): number {
    if (count === 0) {
      this.#release(block)
      return 0
    }
    let sizeClass = CLASS_MIN
    while (count + 1 > 1 << sizeClass) sizeClass++
    if (sizeClass < this.#class(block)) return this.#move(block, sizeClass, count, 0)
    const first = (block & SLOT_MASK) + 1
    const end = first + this.#count(block)
    this.#mains[block >>> SLAB_BITS]!.copyWithin(first, end - count, end)
    this.#subs[block >>> SLAB_BITS]!.copyWithin(first, end - count, end)
    this.#totals[block >>> SLAB_BITS]!.copyWithin(first - 1, end - count - 1, end)
    this.#setHead(block, sizeClass, count, 0)
    return block
  }

  free(history: number): void {
    for (let block = history; block !== 0;) {
      const older = this.#older(block)
      this.#release(block)
      block = older
    }
  }

  /**
   * Asserts that the revisions of each history ascend up to the key's newest one, and that each slot belongs to exactly one block,
   * which is in one of these histories or free.
   */
  checkInvariants(
    keys: readonly { readonly history: number; readonly main: number; readonly sub: number }[],
  ): void {
    /** The number of slots of each block. */
    const blocks = new Map<number, number>()
    const claim = (block: number, sizeClass: number): void => {
      invariant(!blocks.has(block), 'a block is in one history, or free', block)
      invariant(block % (1 << sizeClass) === 0, 'a block begins at a multiple of its size', block)
      blocks.set(block, 1 << sizeClass)
    }
    for (let { history: block, main, sub } of keys) {
      for (; block !== 0; block = this.#older(block)) {
        claim(block, this.#class(block))
        const count = this.#count(block)
        invariant(
          count > 0 && count < 1 << this.#class(block),
          'a block is neither empty nor overfull',
          block,
        )
        for (let slot = (block & SLOT_MASK) + count; slot > (block & SLOT_MASK); slot--) {
          const olderMain = this.#mains[block >>> SLAB_BITS]![slot]!
          const olderSub = this.#subs[block >>> SLAB_BITS]![slot]!
          const isOlder =
            olderMain < main || (olderMain === main && olderSub % TOMBSTONE_BIT < sub % TOMBSTONE_BIT)
          invariant(isOlder, 'the revisions of a key ascend', block)
          main = olderMain
          sub = olderSub
        }
      }
    }
    for (const [sizeClass, free] of this.#free.entries()) for (const block of free) claim(block, sizeClass)
    let slot = FIRST_SLOT
    let passed = 0
    for (; blocks.has(slot); passed++) slot += blocks.get(slot)!
    invariant(slot === this.#next && passed === blocks.size, 'blocks neither overlap nor leave gaps', slot)
  }
}

/** The index of the last of `mains[first, first + count)` that is at most `atMain`. The first one must be. */
function lastNotAbove(mains: Float64Array, first: number, count: number, atMain: number): number {
  let low = first
  let high = first + count
  while (high - low > 1) {
    const middle = (low + high) >>> 1
    if (mains[middle]! <= atMain) low = middle
    else high = middle
  }
  return low
}
