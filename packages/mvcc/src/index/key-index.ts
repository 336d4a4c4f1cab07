import { isOpenEnd } from '@etcd-ts/api'
import { type Task, invariant } from '@etcd-ts/platform'
import { KeyHasher } from './key-hash.ts'
import { KeyOrder } from './key-order.ts'
import { CREATED, HISTORY, KEY, KeyTable, LEAF, MAIN, ROW, ROW_LENGTH, SUB, VERSION } from './key-table.ts'
import { type LeafDeletion, LeafDeletions } from './leaf-deletions.ts'
import type { PrefixRule } from './prefix-rules.ts'
import { PrefixUsage } from './prefix-usage.ts'
import { RevisionHistory, type RevisionTest, TOMBSTONE_BIT } from './revision-history.ts'
import { pairBytes, tombstoneBytes } from './row-sizes.ts'

/** For scans of the whole index. */
const KEYS_PER_STEP = 10_000

export interface SizeSink {
  /**
   * Receives the key `bytes[start, start + length)`, which is valid only during the call.
   *
   * @param liveBytes the size of its current row; 0 if it is deleted
   * @param historyBytes the size of its other rows
   */
  add(bytes: Uint8Array, start: number, length: number, liveBytes: number, historyBytes: number): void
}

/**
 * The in-memory index of every key's revisions. Values stay in the backend.
 *
 * A revision is a pair (main, sub), and may be a tombstone. A tombstone ends a generation of the key; `created` and
 * `version` describe the latest generation. A key's id is the number of its record (key-table.ts), and is stable
 * until a compaction removes the key.
 */
export class KeyIndex {
  readonly table: KeyTable
  readonly order: KeyOrder
  readonly #history = new RevisionHistory()
  readonly deletions = new LeafDeletions()
  /** Undefined if no prefix has a limit. */
  readonly usage: PrefixUsage | undefined
  liveKeys = 0
  /** The `rowBytes` of the latest rows of live keys. A pending leaf deletion has not been subtracted yet. */
  liveBytes = 0
  /** The result of `findAt`. `sub` includes TOMBSTONE_BIT. */
  main = 0
  sub = 0
  /** The size of the row that `#bytesAfter` has found, or 0. */
  #foundBytes = 0
  /** The result of `collect`: key ids, and the revision of each. */
  ids: number[] = []
  mains: number[] = []
  subs: number[] = []

  /** @param secret eight random bytes */
  constructor(secret: Uint8Array, prefixRules: readonly PrefixRule[] = []) {
    this.table = new KeyTable(new KeyHasher(secret))
    this.order = new KeyOrder(this.table)
    this.usage = prefixRules.length === 0 ? undefined : new PrefixUsage(prefixRules)
  }

  get byteLength(): number {
    return this.table.byteLength + this.order.byteLength + this.#history.byteLength
  }

  /** Returns the id of the key `bytes[start, start + length)`, or 0. */
  find(bytes: Uint8Array, start = 0, length = bytes.length): number {
    const id = this.table.find(bytes, start, length)
    if (id !== 0 && this.deletions.hasPending) this.#completeDeletion(this.table.word(id, LEAF))
    return id
  }

  /** Adds a key that is not in the index. The caller must give it a revision next. */
  add(bytes: Uint8Array, start = 0, length = bytes.length): number {
    if (this.deletions.hasPending) this.#completeDeletion(this.order.leafFor(bytes, start, length))
    const id = this.table.add(bytes, start, length)
    this.order.insert(id)
    this.usage?.keyAdded(id, bytes, start, start + length)
    return id
  }

  /** Returns the id of a key, adding it if necessary. Only for building an index: it ignores pending leaf deletions. */
  findOrAdd(bytes: Uint8Array, start: number, length: number): number {
    const { table } = this
    const hash = table.hash(bytes, start, length)
    const found = table.find(bytes, start, length, hash)
    if (found !== 0) return found
    const id = table.add(bytes, start, length, hash)
    this.order.insert(id)
    this.usage?.keyAdded(id, bytes, start, start + length)
    return id
  }

  /** The bytes of a key, valid until the next compaction. */
  keyOf(id: number): Uint8Array {
    const { bytes } = this.table
    const key = this.table.word(id, KEY)
    const at = bytes.offsetOf(key)
    return bytes.bufferOf(key).subarray(at, at + bytes.lengthOf(key))
  }

  createdOf(id: number): number {
    return this.table.float(id, CREATED)
  }

  versionOf(id: number): number {
    return this.table.float(id, VERSION)
  }

  mainOf(id: number): number {
    return this.table.float(id, MAIN)
  }

  /** The main revision of the key's latest change, including a pending deletion of its leaf. */
  changedAt(id: number): number {
    const deletion = this.deletions.pendingFor(this.table.word(id, LEAF))
    return deletion !== undefined && this.table.isLive(id) ? deletion.main : this.mainOf(id)
  }

  /** The sub-revision of the key's latest change, which must not be a tombstone. */
  subOf(id: number): number {
    return this.table.word(id, SUB)
  }

  /** The length of the key's row at `atMain`, or 0 if it is not live then. It disregards a pending leaf deletion. */
  rowLengthAt(id: number, atMain: number): number {
    if (!this.findLiveAt(id, atMain)) return 0
    return this.mainOf(id) <= atMain
      ? this.table.word(id, ROW_LENGTH)
      : this.#history.foundBytes - pairBytes(0)
  }

  /** @param lease 0n for none */
  setLease(id: number, lease: bigint): void {
    const { table } = this
    const change = (lease === 0n ? 0 : 1) - (table.hasLease(id) ? 1 : 0)
    table.setLease(id, lease)
    this.order.leaseChanged(table.word(id, LEAF), lease, change)
  }

  /** Records a put. The revision must be greater than all earlier ones. */
  put(id: number, main: number, sub: number, created: number, version: number, rowLength: number): void {
    this.#push(id, main, sub, 1)
    this.table.setWord(id, ROW_LENGTH, rowLength)
    this.liveBytes += pairBytes(rowLength)
    this.usage?.charge(id, pairBytes(rowLength))
    this.table.setFloat(id, CREATED, created)
    this.table.setFloat(id, VERSION, version)
    const leaf = this.table.word(id, LEAF)
    const { numbers } = this.order
    if (this.order.live(leaf) === 1) numbers.clear(leaf)
    numbers.add(leaf, main, created, version)
  }

  tombstone(id: number, main: number, sub: number): void {
    this.#push(id, main, (sub | TOMBSTONE_BIT) >>> 0, 0)
    if (this.usage !== undefined && this.table.word(id, HISTORY) !== 0)
      this.usage.charge(id, this.#latestBytes(id))
  }

  /**
   * What a key counts against the limit of its prefix: all of its rows, except a tombstone that a compaction has left as the first.
   * Removing that takes a later revision, which a prefix that such tombstones fill could never make.
   */
  chargedBytes(id: number): number {
    const history = this.table.word(id, HISTORY)
    if (history === 0 && !this.table.isLive(id)) return 0
    return this.#history.bytesFromFirstPut(history) + this.#latestBytes(id)
  }

  /** The size of the key's current row, or 0 if it is deleted. */
  liveBytesOf(id: number): number {
    return this.table.isLive(id) ? this.#latestBytes(id) : 0
  }

  #latestBytes(id: number): number {
    const { table } = this
    return table.word(id, SUB) < TOMBSTONE_BIT
      ? pairBytes(table.word(id, ROW_LENGTH))
      : tombstoneBytes(table.bytes.lengthOf(table.word(id, KEY)))
  }

  /** Returns the leaf whose live keys are exactly `ids`, which must be in key order, or -1. */
  leafWith(ids: readonly number[]): number {
    if (ids.length === 0) return -1
    const leaf = this.table.word(ids[0]!, LEAF)
    const isLeaf = ids.length === this.order.live(leaf) && this.table.word(ids.at(-1)!, LEAF) === leaf
    return isLeaf ? leaf : -1
  }

  /**
   * Deletes all keys of a leaf in constant time. Their tombstones are added lazily, which readers cannot observe.
   *
   * @param sub the sub-revision of the first key; the others follow in key order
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
    // `deleteLeaf` has already subtracted these keys, and `tombstone` subtracts them again.
    this.order.touched(leaf, main, ids.length)
    this.liveKeys += ids.length
    for (let i = 0; i < ids.length; i++) {
      this.tombstone(ids[i]!, main, sub + i)
      this.table.setLease(ids[i]!, 0n)
    }
    deletion.ids = ids
  }

  /** Returns the keys of a leaf whose records are live, disregarding a pending deletion of the leaf. */
  #liveRecordsOf(leaf: number): number[] {
    const { order } = this
    const ids: number[] = []
    for (let slot = 0; slot < order.count(leaf); slot++) {
      const id = order.id(leaf, slot)
      if (this.table.isLive(id)) ids.push(id)
    }
    return ids
  }

  /** Returns the keys that a leaf deletion removed. */
  deletedBy(deletion: LeafDeletion): readonly number[] {
    if (deletion.ids === undefined) this.#completeDeletion(deletion.leaf)
    return deletion.ids!
  }

  #push(id: number, main: number, sub: number, live: 0 | 1): void {
    const { table } = this
    const wasLive = table.isLive(id) ? 1 : 0
    const before = table.float(id, MAIN)
    if (before > 0) {
      const bytes = this.#latestBytes(id)
      if (wasLive === 1) this.liveBytes -= bytes
      const history = this.#history.push(table.word(id, HISTORY), before, table.word(id, SUB), bytes)
      table.setWord(id, HISTORY, history)
    }
    table.setFloat(id, MAIN, main)
    table.setWord(id, SUB, sub)
    table.setFloat(id, ROW, 0)
    this.liveKeys += live - wasLive
    this.order.touched(table.word(id, LEAF), main, live - wasLive)
  }

  /**
   * Finds the key's latest revision at or before `atMain`, which may be a tombstone. @returns false if there is none
   */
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

  /** Whether a revision of the key at or after `since` passes `test`. It disregards a pending leaf deletion. */
  someRevision(id: number, since: number, test: RevisionTest): boolean {
    const { table } = this
    if (this.mainOf(id) < since) return false
    return (
      test(this.mainOf(id), table.word(id, SUB), this.#latestBytes(id)) ||
      this.#history.some(table.word(id, HISTORY), since, test)
    )
  }

  /** Like `findAt`, but also returns false for a tombstone. */
  findLiveAt(id: number, atMain: number): boolean {
    return this.findAt(id, atMain) && this.sub < TOMBSTONE_BIT
  }

  /**
   * Counts the keys of `[from, to)` that are live at `atMain`, and collects the first `limit` into `ids`, `mains` and
   * `subs`.
   *
   * @param to a single zero byte for no upper bound
   * @param keysMax the most keys to examine; pages and leaves that are only counted are free
   * @returns the count, or -1 if `keysMax` is exceeded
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
      const isDeleted = this.deletions.hasPending && this.deletions.covers(leaf, atMain)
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
   * Splits a long range: at most `keysMax` keys, and at most one leaf, lie between `from` and the result.
   *
   * @returns a copy of the key to split at, or undefined if `to` comes first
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
   * Collects the keys of `[from, to)` that are live at `atMain`, stopping after about `keysMax`.
   *
   * @returns the key to continue from, or undefined at the end of the range
   */
  collectPart(from: Uint8Array, to: Uint8Array, atMain: number, keysMax: number): Uint8Array | undefined {
    if (this.collect(from, to, atMain, Infinity, keysMax) >= 0) return undefined
    const next = this.partEnd(from, to, keysMax)
    this.collect(from, next ?? to, atMain, Infinity)
    return next
  }

  /** Like `collect`, for a single key. */
  collectKey(key: Uint8Array, atMain: number, limit: number): number {
    const id = this.find(key)
    const isFound = id !== 0 && this.findLiveAt(id, atMain)
    const isCollected = isFound && limit > 0
    this.ids = isCollected ? [id] : []
    this.mains = isCollected ? [this.main] : []
    this.subs = isCollected ? [this.sub] : []
    return isFound ? 1 : 0
  }

  /**
   * Passes the sizes of the keys in `[from, to)` to `sink`, in key order. It counts the rows up to `atMain` that a
   * compaction at `compacted` keeps, whether or not that has finished.
   *
   * @param account the name of a `PrefixAccount`, to leave out all other keys
   */
  measure(
    from: Uint8Array,
    to: Uint8Array,
    atMain: number,
    compacted: number,
    sink: SizeSink,
    account?: string,
  ): void {
    const { order, table } = this
    const { bytes } = table
    for (order.seekRange(from, to); order.leaf >= 0; order.next()) {
      const { leaf } = order
      const isEnd = leaf === order.endLeaf
      const end = isEnd ? order.endSlot : order.count(leaf)
      if (this.deletions.hasPending) this.#completeDeletion(leaf)
      this.#prefetch(leaf, order.slot, end)
      for (let { slot } = order; slot < end; slot++) {
        const id = order.id(leaf, slot)
        if (account !== undefined && this.usage?.of(id)?.name !== account) continue
        let kept = this.#bytesAfter(id, compacted)
        if (this.sub < TOMBSTONE_BIT || this.main === compacted) kept += this.#foundBytes
        kept -= this.#bytesAfter(id, atMain)
        if (kept === 0) continue
        const live = this.sub < TOMBSTONE_BIT ? this.#foundBytes : 0
        const key = table.word(id, KEY)
        sink.add(bytes.bufferOf(key), bytes.offsetOf(key), bytes.lengthOf(key), live, kept - live)
      }
      if (isEnd) break
    }
  }

  /**
   * Loads the records, bytes and histories of adjacent keys into the CPU cache. They are scattered unless the keys were
   * created in order, and the cache misses of a short loop overlap, whereas `measure` would wait for each in turn.
   *
   * @returns a meaningless sum, without which the compiler could drop the loads
   */
  #prefetch(leaf: number, start: number, end: number): number {
    const { order, table } = this
    const { bytes } = table
    const history = this.#history
    const ids: number[] = []
    for (let slot = start; slot < end; slot++) ids.push(order.id(leaf, slot))
    const keys = ids.map((id) => table.word(id, KEY))
    const histories = ids.map((id) => table.word(id, HISTORY))
    let sum = 0
    for (const key of keys) sum += bytes.lengthOf(key)
    for (const block of histories) sum += history.prefetch(block)
    return sum
  }

  /** Like `findAt`, and sets `#foundBytes`. @returns the size of the key's later rows */
  #bytesAfter(id: number, atMain: number): number {
    const { table } = this
    if (table.float(id, MAIN) <= atMain) {
      this.main = table.float(id, MAIN)
      this.sub = table.word(id, SUB)
      this.#foundBytes = this.#latestBytes(id)
      return 0
    }
    const history = this.#history
    const later = history.bytesAfter(table.word(id, HISTORY), atMain)
    this.main = history.main
    this.sub = history.sub
    this.#foundBytes = history.foundBytes
    return later + this.#latestBytes(id)
  }

  /** Whether any key has a row that `isVisible` at `atMain` or, with `orDeleted`, one that `survives` a compaction there. */
  *hasAnyAt(atMain: number, orDeleted: boolean): Task<boolean> {
    for (let id = 1; id < this.table.idEnd; id++) {
      if (id % KEYS_PER_STEP === 0) yield
      if (this.table.word(id, KEY) === 0 || !this.findAt(id, atMain)) continue
      const { main, sub } = this
      if (
        orDeleted
          ? this.survives(id, main, sub % TOMBSTONE_BIT, atMain)
          : this.isVisible(id, main, sub, atMain)
      )
        return true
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
   * Whether HashKV counts the row (main, sub) as the state of its key at `atMain`. As in etcd, a key that was both
   * deleted and rewritten by that revision has no visible row.
   */
  isVisible(id: number, main: number, sub: number, atMain: number): boolean {
    if (!this.findLiveAt(id, atMain) || this.main !== main || this.sub !== sub) return false
    return main < atMain || !this.#history.hasTombstoneAt(this.table.word(id, HISTORY), main)
  }

  /**
   * Drops the revisions that a compaction at `atMain` makes unreadable, for up to `keysMax` keys starting at `id`.
   *
   * @returns the id to continue from, or 0 when all keys are done
   */
  compact(id: number, keysMax: number, atMain: number): number {
    const { table, usage } = this
    const end = Math.min(id + keysMax, table.idEnd)
    for (; id < end; id++) {
      if (table.word(id, KEY) === 0 || table.float(id, MAIN) === 0) continue
      const history = table.word(id, HISTORY)
      const charged = history !== 0 && usage?.of(id) !== undefined ? this.chargedBytes(id) : 0
      if (table.float(id, MAIN) > atMain) {
        if (history !== 0) table.setWord(id, HISTORY, this.#history.compact(history, atMain))
      } else {
        this.#history.free(history)
        table.setWord(id, HISTORY, 0)
      }
      if (charged > 0) usage!.charge(id, this.chargedBytes(id) - charged)
      if (table.word(id, SUB) >= TOMBSTONE_BIT && table.float(id, MAIN) < atMain) {
        usage?.keyRemoved(id)
        this.order.remove(id)
        table.remove(id)
      } else this.#moveIfSparse(id)
    }
    return id < table.idEnd ? id : 0
  }

  /** Moves a key's bytes out of a sparse chunk, so that the chunk can be freed. */
  #moveIfSparse(id: number): void {
    const moved = this.table.copyIfSparse(id)
    if (moved === 0) return
    this.order.moved(id, moved)
    this.table.bytes.remove(this.table.word(id, KEY))
    this.table.setWord(id, KEY, moved)
  }

  /** Merges the underfull leaves of one page. @returns the position to continue from, or undefined when all are done */
  tidy(place: number): number | undefined {
    return this.order.tidy(place, (leaf) => this.#completeDeletion(leaf))
  }

  /**
   * Asserts that the structures of the index are consistent, internally and with each other. This holds between any
   * two calls, except between `add` and the key's first revision. It changes nothing, and takes time linear in keys
   * and revisions.
   *
   * @param mainMax an upper bound for all revisions
   * @throws Error that names the violated invariant
   */
  checkInvariants(mainMax = Infinity): void {
    const { table, order, deletions } = this
    const ids = table.checkInvariants()
    const { keys, liveKeys } = order.checkInvariants(deletions)
    invariant(keys === ids.length, 'every key is in the order')
    invariant(liveKeys === this.liveKeys, 'the index counts its live keys')
    let liveBytes = 0
    for (const id of ids) {
      if (table.isLive(id)) liveBytes += this.#latestBytes(id)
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
    invariant(liveBytes === this.liveBytes, 'the index counts the bytes of its live keys')
    this.usage?.checkInvariants(ids.map((id) => ({ id, key: this.keyOf(id), bytes: this.chargedBytes(id) })))
  }
}
