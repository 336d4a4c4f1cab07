/**
 * Keeps the keys in order, in a tree of three levels whose nodes have up to 128 entries (sorted-nodes.ts).
 *
 *     root:     page, page, ...      and the first key of each: one flat array, a hundred entries for a million keys
 *     page:     leaf, leaf, ...      each under its first key
 *     leaf:     record, record, ...  and: how many of the keys are live, how many have a lease, and the newest main of any
 *
 * So deleting a range reads its leaves, but not its keys. Pages know how many keys are live, too, and the newest main. So counting a
 * range reads its pages, and leaves only at both ends: each answer tells the size of the whole range.
 */
import { isOpenEnd } from '@etcd-ts/api'
import { invariant } from './invariant.ts'
import type { KeyBytes } from './key-bytes.ts'
import { CREATED, KEY, type KeyTable, LEAF, MAIN, VERSION } from './key-table.ts'
import type { LeafDeletions } from './leaf-deletions.ts'
import { LeafNumbers } from './leaf-numbers.ts'
import { NODE_ENTRIES, SortedNodes } from './sorted-nodes.ts'

const LEAVES_AT_FIRST = 512
const PAGES_AT_FIRST = 64
/** Neighbours that hold no more than this together become one node. */
const MERGED_ENTRIES_MAX = 96
const HALF_NODE = NODE_ENTRIES / 2
const NUMBER_FIELDS = [MAIN, CREATED, VERSION] as const

export class KeyOrder {
  readonly #table: KeyTable
  readonly #bytes: KeyBytes
  readonly #leaves: SortedNodes
  readonly #pages: SortedNodes
  readonly numbers = new LeafNumbers()
  #live = new Uint16Array(LEAVES_AT_FIRST)
  #leased = new Uint16Array(LEAVES_AT_FIRST)
  /** The lease of all keys of the leaf that have one; 0 if they may have several. */
  #lease = new BigInt64Array(LEAVES_AT_FIRST)
  /** No key of the leaf has a newer revision than this. */
  #newest = new Float64Array(LEAVES_AT_FIRST)
  /** The page that a leaf is in. */
  #pageOf = new Uint32Array(LEAVES_AT_FIRST)
  /** The same as of leaves. */
  #pageLive = new Uint32Array(PAGES_AT_FIRST)
  #pageNewest = new Float64Array(PAGES_AT_FIRST)
  #root = new Uint32Array(PAGES_AT_FIRST)
  #firsts = new Uint32Array(PAGES_AT_FIRST)
  #rootCount = 0
  /** Where `seek` or `next` stands: a page by its place in the root, a leaf by its slot in the page, a slot in that. */
  #place = 0
  #leafSlot = 0
  /** The leaf that `seek` or `next` stands in, -1 at the end; and the slot in it. */
  leaf = -1
  slot = 0
  /** Where `seekRange` found the first key behind the range; the leaf is -1 if there is none. */
  endLeaf = -1
  endSlot = 0

  constructor(table: KeyTable) {
    this.#table = table
    this.#bytes = table.bytes
    this.#leaves = new SortedNodes(table.bytes)
    this.#pages = new SortedNodes(table.bytes)
  }

  /** Bytes of memory taken. */
  get byteLength(): number {
    const ofPages = this.#root.length * 8 + this.#pageLive.length * 12
    const ofLeaves = this.#live.length * 24 + this.numbers.byteLength
    return this.#leaves.byteLength + this.#pages.byteLength + ofLeaves + ofPages
  }

  /** Number of keys in a leaf. */
  count(leaf: number): number {
    return this.#leaves.count(leaf)
  }

  /** Number of keys in a leaf that can be read now. */
  live(leaf: number): number {
    return this.#live[leaf]!
  }

  /** Number of keys in a leaf that have a lease. */
  leased(leaf: number): number {
    return this.#leased[leaf]!
  }

  /** The lease of those keys of a leaf that have one, if any do; 0n if they may have several. */
  soleLease(leaf: number): bigint {
    return this.#lease[leaf]!
  }

  /** Whether all keys of a leaf that can be read now have this lease. It may miss that, but not claim it wrongly. */
  isLeasedBy(leaf: number, lease: bigint): boolean {
    return this.#leased[leaf] === this.#live[leaf] && this.#lease[leaf] === lease
  }

  /** No key of the leaf has a newer revision. */
  newest(leaf: number): number {
    return this.#newest[leaf]!
  }

  /** The record at a slot of a leaf. */
  id(leaf: number, slot: number): number {
    return this.#leaves.value(leaf, slot)
  }

  /** Finds the leaf that a key is in or would be put into; there is at least one. */
  #descend(bytes: Uint8Array, start: number, length: number): void {
    const firsts = this.#firsts
    let low = 1
    let high = this.#rootCount
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#bytes.compare(firsts[middle]!, bytes, start, length) <= 0) low = middle + 1
      else high = middle
    }
    this.#place = low - 1
    const page = this.#root[this.#place]!
    const slot = this.#pages.search(page, bytes, start, length)
    this.#leafSlot = this.#pages.isExact ? slot : Math.max(0, slot - 1)
    this.leaf = this.#pages.value(page, this.#leafSlot)
    this.slot = this.#leaves.search(this.leaf, bytes, start, length)
  }

  /** The leaf that a key is in or would be put into; there is at least one. */
  leafFor(bytes: Uint8Array, start: number, length: number): number {
    this.#descend(bytes, start, length)
    return this.leaf
  }

  /** Goes to the end of the last leaf, if this key comes after all others: many stores are filled in order. */
  #goBehindLast(bytes: Uint8Array, start: number, length: number): boolean {
    const place = this.#rootCount - 1
    const page = this.#root[place]!
    const leafSlot = this.#pages.count(page) - 1
    const leaf = this.#pages.value(page, leafSlot)
    const count = this.#leaves.count(leaf)
    if (count === 0 || this.#bytes.compare(this.#leaves.key(leaf, count - 1), bytes, start, length) >= 0)
      return false
    this.#place = place
    this.#leafSlot = leafSlot
    this.leaf = leaf
    this.slot = count
    return true
  }

  /** Goes to the first key that is not below `bytes[start, start + length)`. */
  seek(bytes: Uint8Array, start: number, length: number): void {
    this.leaf = -1
    this.slot = 0
    if (this.#rootCount === 0) return
    this.#descend(bytes, start, length)
    if (this.slot === this.#leaves.count(this.leaf)) this.next()
  }

  /**
   * Goes to the first key that is not below `from`, or behind the last key if the range is empty, and finds the end of the range.
   *
   * @param to one zero byte for no upper end
   */
  seekRange(from: Uint8Array, to: Uint8Array): void {
    this.leaf = -1
    this.slot = 0
    const isOpen = isOpenEnd(to)
    const isEmpty = !isOpen && Buffer.compare(from, to) >= 0
    if (!isOpen && !isEmpty) this.seek(to, 0, to.length)
    this.endLeaf = this.leaf
    this.endSlot = this.slot
    if (!isEmpty) this.seek(from, 0, from.length)
  }

  /** Goes to the first key of the next leaf. */
  next(): void {
    this.slot = 0
    this.#leafSlot++
    if (this.#leafSlot === this.#pages.count(this.#root[this.#place]!)) {
      this.#place++
      this.#leafSlot = 0
    }
    this.leaf =
      this.#place < this.#rootCount ? this.#pages.value(this.#root[this.#place]!, this.#leafSlot) : -1
  }

  /**
   * Passes over a page that `next` has just entered, unless the range ends in it or a key has a revision after `atMain`.
   *
   * @returns how many keys of the page can be read, or -1 when it has to be looked through
   */
  passPage(atMain: number): number {
    const page = this.#root[this.#place]!
    const isWhole = this.#leafSlot === 0 && (this.endLeaf < 0 || this.#pageOf[this.endLeaf] !== page)
    if (!isWhole || this.#pageNewest[page]! > atMain) return -1
    this.#leafSlot = this.#pages.count(page) - 1
    return this.#pageLive[page]!
  }

  /** Whether more than `keysMax` keys lie between where `seekRange` stands and the leaf in which the range ends. */
  isFar(keysMax: number): boolean {
    let place = this.#place
    let leafSlot = this.#leafSlot
    let keys = -this.slot
    for (let { leaf } = this; leaf !== this.endLeaf;) {
      keys += this.#leaves.count(leaf)
      if (keys > keysMax) return true
      if (++leafSlot === this.#pages.count(this.#root[place]!)) {
        place++
        leafSlot = 0
      }
      leaf = place < this.#rootCount ? this.#pages.value(this.#root[place]!, leafSlot) : -1
    }
    return false
  }

  /** Puts a record that is in no leaf into the order; it is not live. */
  insert(id: number): void {
    const key = this.#table.word(id, KEY)
    if (this.#rootCount === 0) {
      const page = this.#newPage()
      this.#pages.insert(page, 0, key, this.#newLeaf(page))
      this.#addToRoot(0, page)
    }
    const bytes = this.#bytes.bufferOf(key)
    const start = this.#bytes.offsetOf(key)
    const length = this.#bytes.lengthOf(key)
    if (!this.#goBehindLast(bytes, start, length)) this.#descend(bytes, start, length)
    let { leaf, slot } = this
    if (this.#leaves.count(leaf) === NODE_ENTRIES) {
      // Ascending keys fill their leaves. Descending ones all arrive at the end of this leaf, and must not get a leaf each.
      const isLast = slot === NODE_ENTRIES && !this.#isNextLeafSmall()
      const kept = isLast ? NODE_ENTRIES : HALF_NODE
      const right = this.#newLeaf(this.#pageOf[leaf]!)
      if (!isLast) this.#moveTail(leaf, kept, right)
      this.#newest[right] = this.#newest[leaf]!
      this.#addLeaf(right, isLast ? key : this.#leaves.key(right, 0))
      if (isLast || slot > kept) {
        leaf = right
        slot -= kept
      }
    }
    this.#leaves.insert(leaf, slot, key, id)
    this.#table.setWord(id, LEAF, leaf)
    // Of all leaves only the very first is ever given a key below its first.
    if (slot === 0 && leaf === this.leaf) this.#firstChanged(0, 0, key)
  }

  /** Whether the leaf that `#descend` found is followed, in its page, by one that is less than half full. */
  #isNextLeafSmall(): boolean {
    const page = this.#root[this.#place]!
    const slot = this.#leafSlot + 1
    return slot < this.#pages.count(page) && this.count(this.#pages.value(page, slot)) < HALF_NODE
  }

  #newLeaf(page: number): number {
    const leaf = this.#leaves.create()
    if (leaf >= this.#live.length) {
      this.#live = grown(this.#live, new Uint16Array(leaf * 2))
      this.#leased = grown(this.#leased, new Uint16Array(leaf * 2))
      this.#lease = grown(this.#lease, new BigInt64Array(leaf * 2))
      this.#newest = grown(this.#newest, new Float64Array(leaf * 2))
      this.#pageOf = grown(this.#pageOf, new Uint32Array(leaf * 2))
    }
    this.#live[leaf] = 0
    this.#leased[leaf] = 0
    this.#newest[leaf] = 0
    this.numbers.clear(leaf)
    this.#pageOf[leaf] = page
    return leaf
  }

  #newPage(): number {
    const page = this.#pages.create()
    if (page >= this.#pageLive.length) {
      this.#pageLive = grown(this.#pageLive, new Uint32Array(page * 2))
      this.#pageNewest = grown(this.#pageNewest, new Float64Array(page * 2))
    }
    this.#pageLive[page] = 0
    this.#pageNewest[page] = 0
    return page
  }

  /** Counts anew what a page has, after leaves have come or gone. */
  #recount(page: number): void {
    let live = 0
    let newest = 0
    for (let slot = 0; slot < this.#pages.count(page); slot++) {
      const leaf = this.#pages.value(page, slot)
      live += this.#live[leaf]!
      newest = Math.max(newest, this.#newest[leaf]!)
    }
    this.#pageLive[page] = live
    this.#pageNewest[page] = newest
  }

  /** Puts a new leaf behind the one that `#descend` found. */
  #addLeaf(leaf: number, firstKey: number): void {
    let page = this.#root[this.#place]!
    let slot = this.#leafSlot + 1
    if (this.#pages.count(page) === NODE_ENTRIES) {
      const kept = slot === NODE_ENTRIES ? NODE_ENTRIES - 1 : HALF_NODE
      const right = this.#newPage()
      this.#movePageTail(page, kept, right)
      this.#addToRoot(this.#place + 1, right)
      if (slot > kept) {
        page = right
        slot -= kept
      }
    }
    this.#pages.insert(page, slot, firstKey, leaf)
    this.#pageOf[leaf] = page
    this.#recount(page)
  }

  #addToRoot(place: number, page: number): void {
    if (this.#rootCount === this.#root.length) {
      this.#root = grown(this.#root, new Uint32Array(this.#rootCount * 2))
      this.#firsts = grown(this.#firsts, new Uint32Array(this.#rootCount * 2))
    }
    this.#root.copyWithin(place + 1, place, this.#rootCount)
    this.#firsts.copyWithin(place + 1, place, this.#rootCount)
    this.#root[place] = page
    this.#firsts[place] = this.#pages.key(page, 0)
    this.#rootCount++
  }

  #removeFromRoot(place: number): void {
    this.#pages.drop(this.#root[place]!)
    this.#root.copyWithin(place, place + 1, this.#rootCount)
    this.#firsts.copyWithin(place, place + 1, this.#rootCount)
    this.#rootCount--
  }

  /** The first key of a leaf, at a slot of the page at a place, is another one. */
  #firstChanged(place: number, leafSlot: number, key: number): void {
    this.#pages.replaceKey(this.#root[place]!, leafSlot, key)
    if (leafSlot === 0) this.#firsts[place] = key
  }

  /** Moves the keys of `from` behind the first `kept` to the end of `to`. */
  #moveTail(from: number, kept: number, to: number): void {
    const before = this.#leaves.count(to)
    this.#leaves.moveTail(from, kept, to)
    this.numbers.addAll(from, to)
    let live = 0
    let leased = 0
    for (let slot = before; slot < this.#leaves.count(to); slot++) {
      const id = this.#leaves.value(to, slot)
      this.#table.setWord(id, LEAF, to)
      if (this.#table.isLive(id)) live++
      if (this.#table.hasLease(id)) leased++
    }
    this.#live[from]! -= live
    this.#live[to]! += live
    this.leaseChanged(from, 0n, -leased)
    if (leased > 0) this.leaseChanged(to, this.#lease[from]!, leased)
  }

  #movePageTail(from: number, kept: number, to: number): void {
    const before = this.#pages.count(to)
    this.#pages.moveTail(from, kept, to)
    for (let slot = before; slot < this.#pages.count(to); slot++)
      this.#pageOf[this.#pages.value(to, slot)] = to
    this.#recount(from)
    this.#recount(to)
  }

  /** Keys of the leaf have a new revision. @param liveChange how many more of them are live now */
  touched(leaf: number, main: number, liveChange: number): void {
    this.#newest[leaf] = main
    this.#live[leaf]! += liveChange
    const page = this.#pageOf[leaf]!
    this.#pageLive[page]! += liveChange
    // A deletion that is completed late is older than what has changed in other leaves.
    if (main > this.#pageNewest[page]!) this.#pageNewest[page] = main
  }

  /** Keys of the leaf have another lease, 0n for none. @param change how many more of them have one now */
  leaseChanged(leaf: number, lease: bigint, change: number): void {
    if (lease !== 0n || change > 0) {
      if (this.#leased[leaf] === 0) this.#lease[leaf] = lease
      else if (this.#lease[leaf] !== lease) this.#lease[leaf] = 0n
    }
    this.#leased[leaf]! += change
  }

  /** Takes a record that is not live out of the order; its bytes are still there. */
  remove(id: number): void {
    const leaf = this.#table.word(id, LEAF)
    const slot = this.#leaves.slotOfValue(leaf, id)
    this.#leaves.remove(leaf, slot)
    if (slot > 0) return
    this.#descendToFirst(this.#table.word(id, KEY))
    if (this.#leaves.count(leaf) > 0)
      this.#firstChanged(this.#place, this.#leafSlot, this.#leaves.key(leaf, 0))
    else this.#removeLeaf(leaf)
  }

  /** Finds the page and the slot of the leaf whose first key this is. */
  #descendToFirst(key: number): void {
    this.#descend(this.#bytes.bufferOf(key), this.#bytes.offsetOf(key), this.#bytes.lengthOf(key))
  }

  /** Takes the empty leaf at `#place` and `#leafSlot` out of its page. */
  #removeLeaf(leaf: number): void {
    const page = this.#root[this.#place]!
    this.#leaves.drop(leaf)
    this.#pages.remove(page, this.#leafSlot)
    if (this.#pages.count(page) === 0) this.#removeFromRoot(this.#place)
    else if (this.#leafSlot === 0) this.#firsts[this.#place] = this.#pages.key(page, 0)
  }

  /** The bytes of a record's key have another number now; those that had the old one are still there. */
  moved(id: number, key: number): void {
    const leaf = this.#table.word(id, LEAF)
    const slot = this.#leaves.slotOfValue(leaf, id)
    if (slot === 0) {
      this.#descendToFirst(key)
      this.#firstChanged(this.#place, this.#leafSlot, key)
    }
    this.#leaves.setKey(leaf, slot, key)
  }

  /**
   * Joins the leaves of a page that have become small, and the page with the next one.
   *
   * @param prepare is called with each leaf before it is joined
   * @returns the place of the page to go on with, which may be the same; undefined when all are done
   */
  tidy(place: number, prepare: (leaf: number) => void): number | undefined {
    if (place >= this.#rootCount) return undefined
    const page = this.#root[place]!
    for (let slot = 0; slot + 1 < this.#pages.count(page);) {
      const left = this.#pages.value(page, slot)
      const right = this.#pages.value(page, slot + 1)
      if (this.#leaves.count(left) + this.#leaves.count(right) > MERGED_ENTRIES_MAX) {
        slot++
        continue
      }
      prepare(left)
      prepare(right)
      this.#moveTail(right, 0, left)
      this.#newest[left] = Math.max(this.#newest[left]!, this.#newest[right]!)
      this.#leaves.drop(right)
      this.#pages.remove(page, slot + 1)
    }
    const next = this.#root[place + 1]!
    if (
      place + 1 < this.#rootCount &&
      this.#pages.count(page) + this.#pages.count(next) <= MERGED_ENTRIES_MAX
    ) {
      this.#movePageTail(next, 0, page)
      this.#removeFromRoot(place + 1)
      return place
    }
    return place + 1 < this.#rootCount ? place + 1 : undefined
  }

  /**
   * Asserts that the tree is sorted and linked both ways, and that what pages and leaves say of their keys is true. Ranges are
   * counted, compared and deleted by that alone (leaf-ranges.ts). It does not move the position of `seek`.
   *
   * @returns the number of keys, and of those that can be read now
   */
  checkInvariants(deletions: LeafDeletions): { readonly keys: number; readonly liveKeys: number } {
    const pages = [...this.#root.subarray(0, this.#rootCount)]
    const leaves: number[] = []
    let keys = 0
    let liveKeys = 0
    this.#pages.checkInvariants(pages)
    for (const [place, page] of pages.entries()) {
      invariant(
        this.#firsts[place] === this.#pages.key(page, 0),
        'the root has the first key of a page',
        page,
      )
      let live = 0
      for (let slot = 0; slot < this.#pages.count(page); slot++) {
        const leaf = this.#pages.value(page, slot)
        invariant(this.#pageOf[leaf] === page, 'a leaf knows its page', leaf)
        invariant(
          this.#pages.key(page, slot) === this.#leaves.key(leaf, 0),
          'a page has the first key of a leaf',
          leaf,
        )
        invariant(this.newest(leaf) <= this.#pageNewest[page]!, 'no leaf is newer than its page', leaf)
        this.#checkLeaf(leaf, deletions.notedFor(leaf)?.main)
        leaves.push(leaf)
        keys += this.count(leaf)
        live += this.live(leaf)
      }
      invariant(this.#pageLive[page] === live, 'a page counts its live keys', page)
      liveKeys += live
    }
    this.#leaves.checkInvariants(leaves)
    return { keys, liveKeys }
  }

  /**
   * Asserts that two neighbouring leaves of a page together fill more than half a leaf, which bounds the memory for each key. That
   * holds except from `remove` to the end of the following `tidy`.
   */
  checkFill(): void {
    for (const page of this.#root.subarray(0, this.#rootCount)) {
      for (let slot = 1; slot < this.#pages.count(page); slot++) {
        const [left, right] = [this.#pages.value(page, slot - 1), this.#pages.value(page, slot)]
        invariant(
          this.count(left) + this.count(right) > HALF_NODE,
          'no two small leaves are neighbours',
          left,
        )
      }
    }
  }

  /** @param deletedAt the revision that has deleted the whole leaf, if its records do not say so yet */
  #checkLeaf(leaf: number, deletedAt: number | undefined): void {
    const table = this.#table
    const soleLease = this.soleLease(leaf)
    let live = 0
    let leased = 0
    for (let slot = 0; slot < this.count(leaf); slot++) {
      const id = this.id(leaf, slot)
      invariant(table.word(id, LEAF) === leaf, 'a record knows its leaf', id)
      invariant(table.word(id, KEY) === this.#leaves.key(leaf, slot), 'a leaf has the key of a record', id)
      invariant(
        table.float(id, MAIN) <= (deletedAt ?? this.newest(leaf)),
        'no key is newer than its leaf',
        id,
      )
      if (deletedAt !== undefined || !table.isLive(id)) continue
      live++
      for (const field of NUMBER_FIELDS)
        invariant(
          this.numbers.contains(leaf, field, table.float(id, field)),
          "a key's numbers are within bounds",
          id,
        )
      if (!table.hasLease(id)) continue
      leased++
      invariant(soleLease === 0n || soleLease === table.lease(id), "a key has its leaf's sole lease", id)
    }
    invariant((deletedAt ?? 0) <= this.newest(leaf), 'no deletion is newer than its leaf', leaf)
    invariant(this.live(leaf) === live, 'a leaf counts its live keys', leaf)
    invariant(this.leased(leaf) === leased, 'a leaf counts its keys with a lease', leaf)
  }
}

function grown<A extends Uint16Array | Uint32Array | Float64Array | BigInt64Array>(from: A, to: A): A {
  to.set(from as never)
  return to
}
