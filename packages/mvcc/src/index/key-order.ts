/**
 * Orders the keys in a B+tree of three levels, whose nodes have up to 128 entries (sorted-nodes.ts).
 *
 *     root:     page, page, ...      with the first key of each; a flat array, about 100 entries per million keys
 *     page:     leaf, leaf, ...      with the first key of each
 *     leaf:     record, record, ...
 *
 * Leaves and pages summarize their keys: how many are live, and the latest revision of any; leaves also track leases.
 * A range can therefore be deleted by visiting only its leaves, and counted by visiting its pages and the leaves at
 * both ends. Counting must be cheap because every range response reports the size of the whole range.
 */
import { isOpenEnd } from '@etcd-ts/api'
import { invariant } from '@etcd-ts/platform'
import type { KeyBytes } from './key-bytes.ts'
import { CREATED, KEY, type KeyTable, LEAF, MAIN, VERSION } from './key-table.ts'
import type { LeafDeletions } from './leaf-deletions.ts'
import { LeafNumbers } from './leaf-numbers.ts'
import { NODE_ENTRIES, SortedNodes } from './sorted-nodes.ts'

const LEAVES_INITIAL = 512
const PAGES_INITIAL = 64
const MERGED_ENTRIES_MAX = 96
const HALF_NODE = NODE_ENTRIES / 2
const NUMBER_FIELDS = [MAIN, CREATED, VERSION] as const

export class KeyOrder {
  readonly #table: KeyTable
  readonly #bytes: KeyBytes
  readonly #leaves: SortedNodes
  readonly #pages: SortedNodes
  readonly numbers = new LeafNumbers()
  #live = new Uint16Array(LEAVES_INITIAL)
  #leased = new Uint16Array(LEAVES_INITIAL)
  /** The lease that all leased keys of the leaf share; 0 if they may differ. */
  #lease = new BigInt64Array(LEAVES_INITIAL)
  /** An upper bound for the revisions of the leaf's keys. */
  #newest = new Float64Array(LEAVES_INITIAL)
  #pageOf = new Uint32Array(LEAVES_INITIAL)
  /** The sum of `#live` and the maximum of `#newest` over a page's leaves. */
  #pageLive = new Uint32Array(PAGES_INITIAL)
  #pageNewest = new Float64Array(PAGES_INITIAL)
  #root = new Uint32Array(PAGES_INITIAL)
  #firsts = new Uint32Array(PAGES_INITIAL)
  #rootCount = 0
  /** The cursor's position: the page's index in the root, and the leaf's slot in that page. */
  #place = 0
  #leafSlot = 0
  /** The cursor's leaf, or -1 at the end, and its slot in that leaf. */
  leaf = -1
  slot = 0
  /** The position of the first key after the range of `seekRange`. The leaf is -1 if there is no such key. */
  endLeaf = -1
  endSlot = 0

  constructor(table: KeyTable) {
    this.#table = table
    this.#bytes = table.bytes
    this.#leaves = new SortedNodes(table.bytes)
    this.#pages = new SortedNodes(table.bytes)
  }

  get byteLength(): number {
    const ofPages = this.#root.length * 8 + this.#pageLive.length * 12
    const ofLeaves = this.#live.length * 24 + this.numbers.byteLength
    return this.#leaves.byteLength + this.#pages.byteLength + ofLeaves + ofPages
  }

  /** The number of keys in a leaf, including deleted ones. */
  count(leaf: number): number {
    return this.#leaves.count(leaf)
  }

  live(leaf: number): number {
    return this.#live[leaf]!
  }

  leased(leaf: number): number {
    return this.#leased[leaf]!
  }

  /** The lease that all leased keys of a leaf share; 0n if they may differ. Meaningless if none has a lease. */
  soleLease(leaf: number): bigint {
    return this.#lease[leaf]!
  }

  /** Whether all live keys of a leaf have this lease. False negatives are possible, false positives are not. */
  isLeasedBy(leaf: number, lease: bigint): boolean {
    return this.#leased[leaf] === this.#live[leaf] && this.#lease[leaf] === lease
  }

  newest(leaf: number): number {
    return this.#newest[leaf]!
  }

  id(leaf: number, slot: number): number {
    return this.#leaves.value(leaf, slot)
  }

  /** Moves the cursor to where a key is or would be inserted. The tree must not be empty. */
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

  /** Returns the leaf that contains a key or would receive it. The tree must not be empty. */
  leafFor(bytes: Uint8Array, start: number, length: number): number {
    this.#descend(bytes, start, length)
    return this.leaf
  }

  /** Fast path for ascending inserts: moves the cursor to the end if the key sorts after all others. */
  #seekEndIfLast(bytes: Uint8Array, start: number, length: number): boolean {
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

  /** Moves the cursor to the first key at or after `bytes[start, start + length)`. */
  seek(bytes: Uint8Array, start: number, length: number): void {
    this.leaf = -1
    this.slot = 0
    if (this.#rootCount === 0) return
    this.#descend(bytes, start, length)
    if (this.slot === this.#leaves.count(this.leaf)) this.next()
  }

  /**
   * Moves the cursor to the first key of `[from, to)`, or to the end if the range is empty, and sets `endLeaf` and
   * `endSlot`.
   *
   * @param to a single zero byte for no upper bound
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
   * Skips the page that `next` has just entered, unless the range ends in it or it has changed after `atMain`.
   *
   * @returns the number of live keys in the page, or -1 if it must be scanned
   */
  passPage(atMain: number): number {
    const page = this.#root[this.#place]!
    const isWhole = this.#leafSlot === 0 && (this.endLeaf < 0 || this.#pageOf[this.endLeaf] !== page)
    if (!isWhole || this.#pageNewest[page]! > atMain) return -1
    this.#leafSlot = this.#pages.count(page) - 1
    return this.#pageLive[page]!
  }

  /** Whether more than `keysMax` keys lie between the cursor and the leaf in which the range ends. */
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

  /** Inserts a new record, which is not live yet. */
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
    if (!this.#seekEndIfLast(bytes, start, length)) this.#descend(bytes, start, length)
    let { leaf, slot } = this
    if (this.#leaves.count(leaf) === NODE_ENTRIES) {
      // Ascending inserts leave a full leaf as it is. Descending ones also arrive at its end, but must not get a new
      // leaf each.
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
    // Only the first leaf of the tree can receive a key below its first key.
    if (slot === 0 && leaf === this.leaf) this.#firstChanged(0, 0, key)
  }

  /** Whether the next leaf in the cursor's page is less than half full. */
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

  /** Recomputes a page's summary after leaves were added or removed. */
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

  /** Propagates the new first key of a leaf to its page and to the root. */
  #firstChanged(place: number, leafSlot: number, key: number): void {
    this.#pages.replaceKey(this.#root[place]!, leafSlot, key)
    if (leafSlot === 0) this.#firsts[place] = key
  }

  /** Moves all but the first `kept` keys of `from` to the end of `to`. */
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

  /** Records a change to keys of the leaf. @param liveChange the change in its number of live keys */
  touched(leaf: number, main: number, liveChange: number): void {
    this.#newest[leaf] = main
    this.#live[leaf]! += liveChange
    const page = this.#pageOf[leaf]!
    this.#pageLive[page]! += liveChange
    // A lazily completed deletion may be older than changes in other leaves of the page.
    if (main > this.#pageNewest[page]!) this.#pageNewest[page] = main
  }

  /**
   * Records that keys of the leaf now have `lease` (0n: none). @param change the change in its number of leased keys
   */
  leaseChanged(leaf: number, lease: bigint, change: number): void {
    if (lease !== 0n || change > 0) {
      if (this.#leased[leaf] === 0) this.#lease[leaf] = lease
      else if (this.#lease[leaf] !== lease) this.#lease[leaf] = 0n
    }
    this.#leased[leaf]! += change
  }

  /** Removes a record that is not live. Its key bytes must still be allocated. */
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

  /** Moves the cursor to the leaf that starts with this key. */
  #descendToFirst(key: number): void {
    this.#descend(this.#bytes.bufferOf(key), this.#bytes.offsetOf(key), this.#bytes.lengthOf(key))
  }

  #removeLeaf(leaf: number): void {
    const page = this.#root[this.#place]!
    this.#leaves.drop(leaf)
    this.#pages.remove(page, this.#leafSlot)
    if (this.#pages.count(page) === 0) this.#removeFromRoot(this.#place)
    else if (this.#leafSlot === 0) this.#firsts[this.#place] = this.#pages.key(page, 0)
  }

  /** Updates the handle of a key whose bytes were moved. The old copy must still be allocated. */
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
   * Merges the underfull leaves of a page, and then the page with the next one if both are small.
   *
   * @param prepare called with each leaf before it is merged
   * @returns the position of the page to continue with, which may be the same; undefined when all are done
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
   * Asserts that the tree is sorted and linked in both directions, and that the summaries of pages and leaves are
   * correct. Ranges are counted, compared and deleted from the summaries alone (leaf-ranges.ts). The cursor does not
   * move.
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
        this.#checkLeaf(leaf, deletions.pendingFor(leaf)?.main)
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
   * Asserts that any two adjacent leaves of a page hold more than half a node, which bounds the memory per key. This
   * holds except between `remove` and the end of the following `tidy`.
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

  /** @param deletedAt the revision of a pending deletion of the leaf */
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
