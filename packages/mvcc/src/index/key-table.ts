/**
 * One 64-byte record per key, and a hash table to find it. A record fits in a CPU cache line, and holds everything
 * that a request needs to know about the key.
 *
 *     word  0   hash of the key; in a free record, the next free record
 *           1   handle of the key's bytes (key-bytes.ts); 0 in a free record
 *           2   sub of the latest revision, with TOMBSTONE_BIT for a deletion
 *           3   history of older revisions (revision-history.ts)
 *           4   the record's leaf (key-order.ts)
 *           5   length of the latest row that is not a tombstone
 *     float 3   main of the latest revision
 *           4   create revision
 *           5   version
 *           6   place of the row in the cache (row-cache.ts), or 0
 *           7   (int64) lease
 *
 * Records are allocated in segments of 16,384 and never move; record 0 is unused. The hash table is sharded by the
 * top bits of the hash into 256 linear-probing tables, so that growing one causes no long pause. A slot stores the
 * hash next to the record number, so neither probing nor growing takes cache misses on other records.
 */
import { invariant } from '@etcd-ts/platform'
import { KeyBytes } from './key-bytes.ts'
import type { KeyHasher } from './key-hash.ts'
import { TOMBSTONE_BIT } from './revision-history.ts'

export const HASH = 0
export const KEY = 1
export const SUB = 2
export const HISTORY = 3
export const LEAF = 4
export const ROW_LENGTH = 5
export const MAIN = 3
export const CREATED = 4
export const VERSION = 5
export const ROW = 6
export const LEASE = 7

const SEGMENT_BITS = 14
const SEGMENT_RECORDS = 1 << SEGMENT_BITS
const RECORD_MASK = SEGMENT_RECORDS - 1
const RECORD_BYTES = 64
const PART_BITS = 8
const PART_SLOTS_MIN = 16
const LOAD_MAX = 0.75

interface Part {
  /** Pairs of hash and record number; record 0 marks an empty slot. */
  slots: Uint32Array
  count: number
}

export class KeyTable {
  readonly bytes = new KeyBytes()
  readonly #hasher: KeyHasher
  readonly #words: Uint32Array[] = []
  readonly #floats: Float64Array[] = []
  readonly #leases: BigInt64Array[] = []
  readonly #parts: Part[] = Array.from({ length: 1 << PART_BITS }, () => ({
    slots: new Uint32Array(2 * PART_SLOTS_MIN),
    count: 0,
  }))
  /** The head of the free list, or 0. It is linked through the records: growing a large array would pause. */
  #freeId = 0
  /** One more than the highest record number. */
  idEnd = 1

  constructor(hasher: KeyHasher) {
    this.#hasher = hasher
    this.#addSegment()
    this.bytes.add(new Uint8Array(0), 0, 0) // so that no key has the number 0
  }

  get byteLength(): number {
    const slots = this.#parts.reduce((sum, part) => sum + part.slots.length, 0)
    return this.#words.length * SEGMENT_RECORDS * RECORD_BYTES + slots * 4 + this.bytes.byteLength
  }

  #addSegment(): void {
    const buffer = new ArrayBuffer(SEGMENT_RECORDS * RECORD_BYTES)
    this.#words.push(new Uint32Array(buffer))
    this.#floats.push(new Float64Array(buffer))
    this.#leases.push(new BigInt64Array(buffer))
  }

  word(id: number, field: number): number {
    return this.#words[id >>> SEGMENT_BITS]![((id & RECORD_MASK) << 4) + field]!
  }

  setWord(id: number, field: number, value: number): void {
    this.#words[id >>> SEGMENT_BITS]![((id & RECORD_MASK) << 4) + field] = value
  }

  float(id: number, field: number): number {
    return this.#floats[id >>> SEGMENT_BITS]![((id & RECORD_MASK) << 3) + field]!
  }

  setFloat(id: number, field: number, value: number): void {
    this.#floats[id >>> SEGMENT_BITS]![((id & RECORD_MASK) << 3) + field] = value
  }

  /** Whether the key has a revision, and the latest one is not a tombstone. */
  isLive(id: number): boolean {
    const at = (id & RECORD_MASK) << 4
    const words = this.#words[id >>> SEGMENT_BITS]!
    return words[at + SUB]! < TOMBSTONE_BIT && this.float(id, MAIN) > 0
  }

  hasLease(id: number): boolean {
    const at = ((id & RECORD_MASK) << 4) + 2 * LEASE
    const words = this.#words[id >>> SEGMENT_BITS]!
    return words[at] !== 0 || words[at + 1] !== 0
  }

  lease(id: number): bigint {
    return this.#leases[id >>> SEGMENT_BITS]![((id & RECORD_MASK) << 3) + LEASE]!
  }

  setLease(id: number, lease: bigint): void {
    this.#leases[id >>> SEGMENT_BITS]![((id & RECORD_MASK) << 3) + LEASE] = lease
  }

  hash(bytes: Uint8Array, start: number, length: number): number {
    return this.#hasher.hash(bytes, start, length)
  }

  /** Returns the record of the key `bytes[start, start + length)`, or 0. */
  find(bytes: Uint8Array, start: number, length: number, hash = this.hash(bytes, start, length)): number {
    const { slots } = this.#parts[hash >>> (32 - PART_BITS)]!
    const mask = slots.length - 1
    for (let slot = (hash << 1) & mask; ; slot = (slot + 2) & mask) {
      const id = slots[slot + 1]!
      if (id === 0) return 0
      if (slots[slot] === hash && this.bytes.equals(this.word(id, KEY), bytes, start, length)) return id
    }
  }

  /** Creates a zeroed record for a key that has none. @returns its number */
  add(bytes: Uint8Array, start: number, length: number, hash = this.hash(bytes, start, length)): number {
    let id = this.#freeId
    if (id === 0) id = this.idEnd++
    else this.#freeId = this.word(id, HASH)
    if (id >>> SEGMENT_BITS >= this.#words.length) this.#addSegment()
    const words = this.#words[id >>> SEGMENT_BITS]!
    const record = (id & RECORD_MASK) << 4
    words[record + HASH] = hash
    words[record + KEY] = this.bytes.add(bytes, start, length)
    const part = this.#parts[hash >>> (32 - PART_BITS)]!
    part.count++
    if (2 * part.count > part.slots.length * LOAD_MAX) this.#grow(part)
    insert(part.slots, hash, id)
    return id
  }

  #grow(part: Part): void {
    const before = part.slots
    part.slots = new Uint32Array(before.length * 2)
    for (let slot = 0; slot < before.length; slot += 2) {
      if (before[slot + 1] !== 0) insert(part.slots, before[slot]!, before[slot + 1]!)
    }
  }

  /** Frees a record. The caller must free its history and remove it from the key order. */
  remove(id: number): void {
    const part = this.#parts[this.word(id, HASH) >>> (32 - PART_BITS)]!
    this.#unlink(part.slots, id)
    part.count--
    this.bytes.remove(this.word(id, KEY))
    const record = (id & RECORD_MASK) << 4
    this.#words[id >>> SEGMENT_BITS]!.fill(0, record, record + RECORD_BYTES / 4)
    this.setWord(id, HASH, this.#freeId)
    this.#freeId = id
  }

  /** Removes `id` by backward-shift deletion, so that no probe sequence is cut short (Knuth 6.4, algorithm R). */
  #unlink(slots: Uint32Array, id: number): void {
    const mask = slots.length - 1
    let hole = (this.word(id, HASH) << 1) & mask
    while (slots[hole + 1] !== id) hole = (hole + 2) & mask
    for (let slot = (hole + 2) & mask; slots[slot + 1] !== 0; slot = (slot + 2) & mask) {
      const home = (slots[slot]! << 1) & mask
      if (((slot - home) & mask) >= ((slot - hole) & mask)) {
        slots.copyWithin(hole, slot, slot + 2)
        hole = slot
      }
    }
    slots[hole + 1] = 0
  }

  /** Copies a key's bytes if their chunk is sparse. @returns the new handle, or 0 */
  copyIfSparse(id: number): number {
    const key = this.word(id, KEY)
    if (!this.bytes.isSparse(key)) return 0
    return this.bytes.add(this.bytes.bufferOf(key), this.bytes.offsetOf(key), this.bytes.lengthOf(key))
  }

  /** Asserts that the hash table finds exactly the records in use, which it returns, and all others are free. */
  checkInvariants(): number[] {
    const { bytes } = this
    const ids: number[] = []
    for (let id = 1; id < this.idEnd; id++) {
      const key = this.word(id, KEY)
      if (key === 0) continue
      ids.push(id)
      const found = this.find(bytes.bufferOf(key), bytes.offsetOf(key), bytes.lengthOf(key))
      invariant(found === id, 'a key leads to its record', id)
    }
    let entries = 0
    for (const { slots, count } of this.#parts) {
      let taken = 0
      for (let slot = 0; slot < slots.length; slot += 2) {
        const id = slots[slot + 1]!
        if (id === 0) continue
        taken++
        invariant(slots[slot] === this.word(id, HASH), 'a slot has the hash of its record', id)
      }
      invariant(
        taken === count && 2 * taken < slots.length,
        'a hash table counts its slots and has an empty one',
      )
      entries += taken
    }
    invariant(entries === ids.length, 'the hash tables have one slot for each record in use')
    let unused = this.idEnd - 1 - ids.length
    for (let id = this.#freeId; id !== 0; id = this.word(id, HASH)) {
      const isBlank = this.word(id, KEY) === 0 && this.float(id, MAIN) === 0 && !this.hasLease(id)
      invariant(isBlank && unused-- > 0, 'the free list has blank records, each once', id)
    }
    invariant(unused === 0, 'every unused record is on the free list')
    bytes.checkInvariants([0, ...ids.map((id) => this.word(id, KEY))])
    return ids
  }
}

function insert(slots: Uint32Array, hash: number, id: number): void {
  const mask = slots.length - 1
  let slot = (hash << 1) & mask
  while (slots[slot + 1] !== 0) slot = (slot + 2) & mask
  slots[slot] = hash
  slots[slot + 1] = id
}
