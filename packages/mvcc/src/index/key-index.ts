import { isOpenEnd } from '@etcd-ts/api'
import type { Task } from '@etcd-ts/platform'
import { invariant } from './invariant.ts'
import { KeyHasher } from './key-hash.ts'
import { KeyOrder } from './key-order.ts'
import { CREATED, HISTORY, KEY, KeyTable, LEAF, MAIN, ROW, ROW_LENGTH, SUB, VERSION } from './key-table.ts'
import { type LeafDeletion, LeafDeletions } from './leaf-deletions.ts'
import { RevisionHistory, TOMBSTONE_BIT } from './revision-history.ts'

/** In a look at all keys. */
const KEYS_PER_STEP = 10_000

/**
 * Keeps the revisions of each key in memory: everything about a key except its values.
 *
 * A revision has two numbers, main and sub, and may be a deletion. Each deletion ends a generation of the key; `created` and
 * `version` belong to the newest generation. Keys are ordered by their bytes.
 *
 * The number of its record (key-table.ts) identifies a key, until a compaction removes the key.
 */
export class KeyIndex {
  readonly table: KeyTable
  readonly order: KeyOrder
  readonly #history = new RevisionHistory()
  readonly deletions = new LeafDeletions()
  /** Keys that can be read now. */
  liveKeys = 0
  /** The revision that `findAt` found; `sub` with TOMBSTONE_BIT. */
  main = 0
  sub = 0
  /** What `collect` found: keys, and the revision of each. */
  ids: number[] = []
  mains: number[] = []
  subs: number[] = []

  /** @param secret eight bytes that no client can guess */
  constructor(secret: Uint8Array) {
    this.table = new KeyTable(new KeyHasher(secret))
    this.order = new KeyOrder(this.table)
  }

  /** Bytes of memory taken. */
  get byteLength(): number {
    return this.table.byteLength + this.order.byteLength + this.#history.byteLength
  }

  /** The key `bytes[start, start + length)`, or 0. */
  find(bytes: Uint8Array, start = 0, length = bytes.length): number {
    const id = this.table.find(bytes, start, length)
    if (id !== 0 && this.deletions.hasNoted) this.#completeDeletion(this.table.word(id, LEAF))
    return id
  }

  /** Adds a key that is not there yet; it has no revision. */
  add(bytes: Uint8Array, start = 0, length = bytes.length): number {
    if (this.deletions.hasNoted) this.#completeDeletion(this.order.leafFor(bytes, start, length))
    const id = this.table.add(bytes, start, length)
    this.order.insert(id)
    return id
  }

  /** The key `bytes[start, start + length)`, which is added unless it is there. For an index that is being built. */
  findOrAdd(bytes: Uint8Array, start: number, length: number): number {
    const { table } = this
    const hash = table.hash(bytes, start, length)
    const found = table.find(bytes, start, length, hash)
    if (found !== 0) return found
    const id = table.add(bytes, start, length, hash)
    this.order.insert(id)
    return id
  }

  /** The bytes of a key, valid until the next compaction. */
  keyOf(id: number): Uint8Array {
    const { bytes } = this.table
    const key = this.table.word(id, KEY)
    const at = bytes.offsetOf(key)
    return bytes.bufferOf(key).subarray(at, at + bytes.lengthOf(key))
  }

  /** Main of the revision that created the key, of the newest generation. */
  createdOf(id: number): number {
    return this.table.float(id, CREATED)
  }

  versionOf(id: number): number {
    return this.table.float(id, VERSION)
  }

  mainOf(id: number): number {
    return this.table.float(id, MAIN)
  }

  /** Main of the newest revision, also if that is the deletion of a whole leaf which the key does not have yet. */
  changedAt(id: number): number {
    const deletion = this.deletions.notedFor(this.table.word(id, LEAF))
    return deletion !== undefined && this.table.isLive(id) ? deletion.main : this.mainOf(id)
  }

  /** Sub of the newest revision, which is not a deletion. */
  subOf(id: number): number {
    return this.table.word(id, SUB)
  }

  /** Length of the row of the newest revision. If that is a deletion, of the one before. */
  rowLengthOf(id: number): number {
    return this.table.word(id, ROW_LENGTH)
  }

  /** @param lease 0n for none */
  setLease(id: number, lease: bigint): void {
    const { table } = this
    const change = (lease === 0n ? 0 : 1) - (table.hasLease(id) ? 1 : 0)
    table.setLease(id, lease)
    this.order.leaseChanged(table.word(id, LEAF), lease, change)
  }

  /** Gives a key a revision that is newer than all revisions before. */
  put(id: number, main: number, sub: number, created: number, version: number): void {
    this.#push(id, main, sub, 1)
    this.table.setFloat(id, CREATED, created)
    this.table.setFloat(id, VERSION, version)
    const leaf = this.table.word(id, LEAF)
    const { numbers } = this.order
    if (this.order.live(leaf) === 1) numbers.clear(leaf)
    numbers.add(leaf, main, created, version)
  }

  /** Gives a key a revision that is its deletion. */
  tombstone(id: number, main: number, sub: number): void {
    this.#push(id, main, (sub | TOMBSTONE_BIT) >>> 0, 0)
  }

  /** The leaf of which `ids`, in the order of their keys, are all live keys; -1 if there is none. */
  leafWith(ids: readonly number[]): number {
    if (ids.length === 0) return -1
    const leaf = this.table.word(ids[0]!, LEAF)
    const isLeaf = ids.length === this.order.live(leaf) && this.table.word(ids.at(-1)!, LEAF) === leaf
    return isLeaf ? leaf : -1
  }

  /**
   * Deletes all keys of a leaf at once. Each of them gets its deletion later, but nobody sees a difference.
   *
   * @param sub of the first key; the others follow
   */
  deleteLeaf(leaf: number, main: number, sub: number): void {
    const count = this.order.live(leaf)
    this.order.touched(leaf, main, -count)
    this.order.leaseChanged(leaf, 0n, -this.order.leased(leaf))
    this.liveKeys -= count
    this.deletions.add(leaf, main, sub)
  }

  #completeDeletion(leaf: number): void {
    const deletion = this.deletions.take(leaf)
    if (deletion === undefined) return
    const ids = this.#liveRecordsOf(leaf)
    const { main, sub } = deletion
    // They are not counted any more, and `tombstone` takes them off once again.
    this.order.touched(leaf, main, ids.length)
    this.liveKeys += ids.length
    for (let i = 0; i < ids.length; i++) {
      this.tombstone(ids[i]!, main, sub + i)
      this.table.setLease(ids[i]!, 0n)
    }
    deletion.ids = ids
  }

  /** The keys of a leaf that their records show as live, even if the leaf has been deleted as a whole. */
  #liveRecordsOf(leaf: number): number[] {
    const { order } = this
    const ids: number[] = []
    for (let slot = 0; slot < order.count(leaf); slot++) {
      const id = order.id(leaf, slot)
      if (this.table.isLive(id)) ids.push(id)
    }
    return ids
  }

  /** The keys that were deleted with a leaf. */
  deletedBy(deletion: LeafDeletion): readonly number[] {
    if (deletion.ids === undefined) this.#completeDeletion(deletion.leaf)
    return deletion.ids!
  }

  #push(id: number, main: number, sub: number, live: 0 | 1): void {
    const { table } = this
    const wasLive = table.isLive(id) ? 1 : 0
    const before = table.float(id, MAIN)
    if (before > 0) {
      table.setWord(id, HISTORY, this.#history.push(table.word(id, HISTORY), before, table.word(id, SUB)))
    }
    table.setFloat(id, MAIN, main)
    table.setWord(id, SUB, sub)
    table.setFloat(id, ROW, 0)
    this.liveKeys += live - wasLive
    this.order.touched(table.word(id, LEAF), main, live - wasLive)
  }

  /** Finds a key's newest revision whose main is not above `atMain`, be it a deletion. @returns false if none */
  findAt(id: number, atMain: number): boolean {
    const { table } = this
    const main = table.float(id, MAIN)
    if (main <= atMain) {
      this.main = main
      this.sub = table.word(id, SUB)
      return true
    }
    const history = this.#history
    if (!history.find(table.word(id, HISTORY), atMain)) return false
    this.main = history.main
    this.sub = history.sub
    return true
  }

  /** As `findAt`, for a key that can be read at `atMain`. */
  findLiveAt(id: number, atMain: number): boolean {
    return this.findAt(id, atMain) && this.sub < TOMBSTONE_BIT
  }

  /**
   * Counts the keys of `[from, to)` that can be read at `atMain`, and collects the first `limit` of them into `ids`,
   * `mains` and `subs`.
   *
   * @param to one zero byte for no upper end
   * @param keysMax keys to look at; pages and leaves that are only counted are free
   * @returns the count, or -1 when there are more keys to look at
   */
  collect(from: Uint8Array, to: Uint8Array, atMain: number, limit: number, keysMax = Infinity): number {
    const order = this.order
    const ids: number[] = []
    const mains: number[] = []
    const subs: number[] = []
    this.ids = ids
    this.mains = mains
    this.subs = subs
    order.seekRange(from, to)
    const { endLeaf, endSlot } = order
    if (limit > keysMax && order.isFar(keysMax)) return -1
    let count = 0
    let looked = 0
    for (; order.leaf >= 0; order.next()) {
      const { leaf } = order
      const isEnd = leaf === endLeaf
      if (!isEnd && order.slot === 0 && ids.length >= limit) {
        const keysOfPage = order.passPage(atMain)
        if (keysOfPage >= 0) {
          count += keysOfPage
          continue
        }
        if (order.newest(leaf) <= atMain) {
          count += order.live(leaf)
          continue
        }
      }
      const end = isEnd ? endSlot : order.count(leaf)
      looked += end - order.slot
      if (looked > keysMax) return -1
      const isDeleted = this.deletions.hasNoted && this.deletions.covers(leaf, atMain)
      for (let { slot } = order; slot < end && !isDeleted; slot++) {
        const id = order.id(leaf, slot)
        if (!this.findLiveAt(id, atMain)) continue
        count++
        if (ids.length >= limit) continue
        ids.push(id)
        mains.push(this.main)
        subs.push(this.sub)
      }
      if (isEnd) break
    }
    return count
  }

  /**
   * Divides a long range: no more than `keysMax` keys, and no more than a leaf has, lie between `from` and the result.
   *
   * @param to one zero byte for no upper end
   * @returns a copy of a key, or undefined when `to` is nearer
   */
  partEnd(from: Uint8Array, to: Uint8Array, keysMax: number): Uint8Array | undefined {
    const order = this.order
    order.seek(from, 0, from.length)
    if (order.leaf < 0) return undefined
    if (order.slot + keysMax < order.count(order.leaf)) order.slot += keysMax
    else order.next()
    if (order.leaf < 0) return undefined
    const key = this.keyOf(order.id(order.leaf, order.slot))
    return isOpenEnd(to) || Buffer.compare(key, to) < 0 ? new Uint8Array(key) : undefined
  }

  /**
   * Collects the keys of `[from, to)` that can be read at `atMain`. If they are more than about `keysMax`, it collects only those
   * of the first part.
   *
   * @returns the key to go on from, or undefined when that was all
   */
  collectPart(from: Uint8Array, to: Uint8Array, atMain: number, keysMax: number): Uint8Array | undefined {
    if (this.collect(from, to, atMain, Infinity, keysMax) >= 0) return undefined
    const next = this.partEnd(from, to, keysMax)
    this.collect(from, next ?? to, atMain, Infinity)
    return next
  }

  /** As `collect`, for a single key. */
  collectKey(key: Uint8Array, atMain: number, limit: number): number {
    const id = this.find(key)
    const isFound = id !== 0 && this.findLiveAt(id, atMain)
    const isCollected = isFound && limit > 0
    this.ids = isCollected ? [id] : []
    this.mains = isCollected ? [this.main] : []
    this.subs = isCollected ? [this.sub] : []
    return isFound ? 1 : 0
  }

  /** Whether any key can be read at `atMain`, or was deleted by that very revision (`orDeleted`). */
  *hasAnyAt(atMain: number, orDeleted: boolean): Task<boolean> {
    for (let id = 1; id < this.table.idEnd; id++) {
      if (id % KEYS_PER_STEP === 0) yield
      if (this.table.word(id, KEY) === 0 || !this.findAt(id, atMain)) continue
      if (this.sub < TOMBSTONE_BIT || (orDeleted && this.main === atMain)) return true
    }
    return false
  }

  /** Whether a compaction at `atMain` keeps the row (main, sub) of a key. */
  survives(id: number, main: number, sub: number, atMain: number): boolean {
    if (main > atMain) return true
    if (!this.findAt(id, atMain) || this.main !== main) return false
    return this.sub < TOMBSTONE_BIT ? this.sub === sub : main === atMain && this.sub - TOMBSTONE_BIT === sub
  }

  /**
   * Whether the row (main, sub) is what a reader at `atMain` sees of its key, in the sense of HashKV: of a key that
   * one revision both deleted and wrote again, HashKV sees nothing.
   */
  isVisible(id: number, main: number, sub: number, atMain: number): boolean {
    if (!this.findLiveAt(id, atMain) || this.main !== main || this.sub !== sub) return false
    return main < atMain || !this.#history.hasTombstoneAt(this.table.word(id, HISTORY), main)
  }

  /**
   * Forgets what cannot be read any more after a compaction at `atMain`, for the keys from number `id` on.
   *
   * @param keysMax keys to look at
   * @returns the number to go on from, or 0 when all keys are done
   */
  compact(id: number, keysMax: number, atMain: number): number {
    const { table } = this
    const end = Math.min(id + keysMax, table.idEnd)
    for (; id < end; id++) {
      if (table.word(id, KEY) === 0 || table.float(id, MAIN) === 0) continue
      const history = table.word(id, HISTORY)
      if (table.float(id, MAIN) > atMain) {
        if (history !== 0) table.setWord(id, HISTORY, this.#history.compact(history, atMain))
      } else {
        this.#history.free(history)
        table.setWord(id, HISTORY, 0)
        if (table.word(id, SUB) >= TOMBSTONE_BIT && table.float(id, MAIN) < atMain) {
          this.order.remove(id)
          table.remove(id)
          continue
        }
      }
      this.#moveIfSparse(id)
    }
    return id < table.idEnd ? id : 0
  }

  /** Takes the bytes of a key out of memory that is mostly empty, so that it can be given back. */
  #moveIfSparse(id: number): void {
    const moved = this.table.copyIfSparse(id)
    if (moved === 0) return
    this.order.moved(id, moved)
    this.table.bytes.remove(this.table.word(id, KEY))
    this.table.setWord(id, KEY, moved)
  }

  /** Joins the leaves of one page that removals left small. @returns the place to go on from, or undefined when all are done */
  tidy(place: number): number | undefined {
    return this.order.tidy(place, (leaf) => this.#completeDeletion(leaf))
  }

  /**
   * Asserts that all parts of the index are consistent, each in itself and with the others. That holds between any two calls,
   * except from `add` to the key's first revision. It changes nothing, and takes time in proportion to keys and revisions.
   *
   * @param mainMax no key may have a newer revision
   * @throws Error that names the violated invariant
   */
  checkInvariants(mainMax = Infinity): void {
    const { table, order, deletions } = this
    const ids = table.checkInvariants()
    const { keys, liveKeys } = order.checkInvariants(deletions)
    invariant(keys === ids.length, 'every key is in the order')
    invariant(liveKeys === this.liveKeys, 'the index counts its live keys')
    for (const id of ids) {
      invariant(this.mainOf(id) > 0, 'a key has a revision', id)
      invariant(order.newest(table.word(id, LEAF)) <= mainMax, 'no key is newer than the store', id)
      if (table.isLive(id))
        invariant(this.createdOf(id) <= this.mainOf(id), 'a key is created before it changes', id)
      else
        invariant(
          !table.hasLease(id) && table.float(id, ROW) === 0,
          'a deleted key has no lease or cached row',
          id,
        )
    }
    this.#history.checkInvariants(
      ids.map((id) => ({
        history: table.word(id, HISTORY),
        main: this.mainOf(id),
        sub: table.word(id, SUB),
      })),
    )
    deletions.checkInvariants((leaf) => this.#liveRecordsOf(leaf).length)
  }
}
