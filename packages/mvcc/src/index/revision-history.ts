/**
 * Stores each key's older revisions (all but the latest) outside the JavaScript heap.
 *
 *     slab of slots:   slot = main (float64), sub with TOMBSTONE_BIT (uint32), total (uint32)
 *     block:           2, 4, 8 ... 1024 slots in ascending revision order, after a header slot:
 *                      main = the next older block or 0; sub = log2(slots) << 24 | number of revisions
 *     history:         the slot number of its newest block, or 0 if it is empty
 *
 * A full block is replaced by one of twice the size, up to 1,024 slots; after that, a new block is linked in front. A
 * search therefore visits one block per thousand revisions.
 *
 * `total` is a running total of the sizes of a block's rows, and the header has its starting value. The size of any run
 * of revisions in a block is thus one subtraction.
 */
import { invariant } from '@etcd-ts/platform'

/** Set in the `sub` of a tombstone. */
export const TOMBSTONE_BIT = 0x8000_0000

const SLAB_BITS = 16
const SLAB_SLOTS = 1 << SLAB_BITS
const SLOT_MASK = SLAB_SLOTS - 1
const CLASS_MIN = 1
const CLASS_MAX = 10
const COUNT_MASK = 0xff_ffff
const SLOT_BYTES = 16
const TOTAL_MAX = 0xffff_ffff
/** Slot 0 is reserved to mean "no block". */
const FIRST_SLOT = 1 << CLASS_MIN

/** @param sub includes TOMBSTONE_BIT */
export type RevisionTest = (main: number, sub: number, rowBytes: number) => boolean

export class RevisionHistory {
  /** Two views of each slab. */
  readonly #floats: Float64Array[] = []
  readonly #words: Uint32Array[] = []
  readonly #free: number[][] = Array.from({ length: CLASS_MAX + 1 }, () => [])
  /** The first slot that has never been allocated. */
  #next = FIRST_SLOT
  /** The result of `find`. */
  main = 0
  /** Includes TOMBSTONE_BIT. */
  sub = 0
  /** The size of its row. */
  foundBytes = 0

  constructor() {
    this.#addSlab()
  }

  get byteLength(): number {
    return this.#words.length * SLAB_SLOTS * SLOT_BYTES
  }

  #addSlab(): void {
    const buffer = new ArrayBuffer(SLAB_SLOTS * SLOT_BYTES)
    this.#floats.push(new Float64Array(buffer))
    this.#words.push(new Uint32Array(buffer))
  }

  #main(slot: number): number {
    return this.#floats[slot >>> SLAB_BITS]![(slot & SLOT_MASK) << 1]!
  }

  #sub(slot: number): number {
    return this.#words[slot >>> SLAB_BITS]![((slot & SLOT_MASK) << 2) + 2]!
  }

  #total(slot: number): number {
    return this.#words[slot >>> SLAB_BITS]![((slot & SLOT_MASK) << 2) + 3]!
  }

  #set(slot: number, main: number, sub: number, total: number): void {
    const words = this.#words[slot >>> SLAB_BITS]!
    const at = slot & SLOT_MASK
    this.#floats[slot >>> SLAB_BITS]![at << 1] = main
    words[(at << 2) + 2] = sub
    words[(at << 2) + 3] = total
  }

  #allocate(sizeClass: number): number {
    const freed = this.#free[sizeClass]!.pop()
    if (freed !== undefined) return freed
    const slots = 1 << sizeClass
    // Blocks are aligned to their size, so none crosses a slab boundary. The alignment gap goes on the free list.
    const block = (this.#next + slots - 1) & -slots
    for (let hole = this.#next; hole < block; hole += 2) this.#free[CLASS_MIN]!.push(hole)
    if (block + slots > this.#words.length * SLAB_SLOTS) this.#addSlab()
    this.#next = block + slots
    return block
  }

  #newBlock(sizeClass: number, older: number): number {
    const block = this.#allocate(sizeClass)
    this.#set(block, older, sizeClass << 24, 0)
    return block
  }

  #older(block: number): number {
    return this.#main(block)
  }

  #count(block: number): number {
    return this.#sub(block) & COUNT_MASK
  }

  #class(block: number): number {
    return this.#sub(block) >>> 24
  }

  #release(block: number): void {
    this.#free[this.#class(block)]!.push(block)
  }

  /** Keeps the newest `count` revisions of `block`, in a block of the given class. @returns that block */
  #resize(block: number, sizeClass: number, count: number, older: number): number {
    const target = sizeClass === this.#class(block) ? block : this.#allocate(sizeClass)
    // The slot before the kept ones becomes the header, because it has their starting total.
    const from = ((block & SLOT_MASK) + this.#count(block) - count) << 2
    const slots = this.#words[block >>> SLAB_BITS]!.subarray(from, from + ((1 + count) << 2))
    this.#words[target >>> SLAB_BITS]!.set(slots, (target & SLOT_MASK) << 2)
    this.#set(target, older, (sizeClass << 24) | count, this.#total(target))
    if (target !== block) this.#release(block)
    return target
  }

  /** Appends a revision that is newer than all others, and whose row has `bytes`. @returns the history's new handle */
  push(history: number, main: number, sub: number, bytes: number): number {
    const block = history === 0 ? this.#newBlock(CLASS_MIN, 0) : this.#withRoom(history, bytes)
    const last = block + this.#count(block)
    this.#set(last + 1, main, sub, this.#total(last) + bytes)
    this.#set(block, this.#older(block), this.#sub(block) + 1, this.#total(block))
    return block
  }

  /** Returns the newest block of a history, after making room in it for one more revision. */
  #withRoom(block: number, bytes: number): number {
    const count = this.#count(block)
    const sizeClass = this.#class(block)
    if (this.#total(block + count) + bytes > TOTAL_MAX) return this.#newBlock(sizeClass, block)
    if (count + 1 < 1 << sizeClass) return block
    if (sizeClass === CLASS_MAX) return this.#newBlock(CLASS_MAX, block)
    return this.#resize(block, sizeClass + 1, count, this.#older(block))
  }

  /** Returns the slot of a block's latest revision at or before `atMain`, or the header if there is none. */
  #search(block: number, atMain: number): number {
    if (this.#main(block + 1) > atMain) return block
    let low = block + 1
    for (let high = low + this.#count(block); high - low > 1;) {
      const middle = (low + high) >>> 1
      if (this.#main(middle) <= atMain) low = middle
      else high = middle
    }
    return low
  }

  #found(slot: number): void {
    this.main = this.#main(slot)
    this.sub = this.#sub(slot)
    this.foundBytes = this.#total(slot) - this.#total(slot - 1)
  }

  /** Finds the latest revision at or before `atMain`. @returns false if there is none */
  find(history: number, atMain: number): boolean {
    for (let block = history; block !== 0; block = this.#older(block)) {
      const slot = this.#search(block, atMain)
      if (slot === block) continue
      this.#found(slot)
      return true
    }
    return false
  }

  /** Like `find`, but `foundBytes` is 0 if there is no such revision. @returns the size of the rows of all later ones */
  bytesAfter(history: number, atMain: number): number {
    this.foundBytes = 0
    let later = 0
    for (let block = history; block !== 0; block = this.#older(block)) {
      const slot = this.#search(block, atMain)
      later += this.#total(block + this.#count(block)) - this.#total(slot)
      if (slot === block) continue
      this.#found(slot)
      break
    }
    return later
  }

  /** The size of all rows of a history, except that of a tombstone at its start. */
  bytesFromFirstPut(history: number): number {
    let bytes = 0
    for (let block = history; block !== 0; block = this.#older(block)) {
      const skipsFirst = this.#older(block) === 0 && this.#sub(block + 1) >= TOMBSTONE_BIT
      bytes += this.#total(block + this.#count(block)) - this.#total(skipsFirst ? block + 1 : block)
    }
    return bytes
  }

  /** Loads the start of a history into the CPU cache. @returns a meaningless number */
  prefetch(history: number): number {
    return this.#count(history)
  }

  hasTombstoneAt(history: number, main: number): boolean {
    return this.some(history, main, (at, sub) => at === main && sub >= TOMBSTONE_BIT)
  }

  /** Whether a revision at or after `since` passes `test`. The newest is tested first. */
  some(history: number, since: number, test: RevisionTest): boolean {
    for (let block = history; block !== 0; block = this.#older(block)) {
      for (let slot = block + this.#count(block); slot > block; slot--) {
        if (this.#main(slot) < since) return false
        if (test(this.#main(slot), this.#sub(slot), this.#total(slot) - this.#total(slot - 1))) return true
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
    for (let newer = 0, block = history; block !== 0; newer = block, block = this.#older(block)) {
      let kept = this.#search(block, atMain)
      if (kept === block) continue
      if (this.#main(kept) < atMain && this.#sub(kept) >= TOMBSTONE_BIT) kept++
      this.free(this.#older(block))
      const replaced = this.#shrink(block, block + 1 + this.#count(block) - kept)
      if (newer === 0) return replaced
      this.#set(newer, replaced, this.#sub(newer), this.#total(newer))
      break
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
    return this.#resize(block, sizeClass, count, 0)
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
        for (let slot = block + count; slot > block; slot--) {
          const olderMain = this.#main(slot)
          const olderSub = this.#sub(slot)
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
