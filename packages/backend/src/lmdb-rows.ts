/**
 * Reads a table directly from the pages of a data file; lmdb-pages.ts has their layout. The cursor of lmdb-js costs a
 * native call and several allocations per row, which dominate the time to read a million rows.
 */
// oxlint-disable-next-line no-restricted-imports -- LMDB does its own I/O, which bypasses `Disk`
import { closeSync, openSync, readSync } from 'node:fs'
import { type Borrowed, endLoan } from '@etcd-ts/platform'
import type { RowCursor } from './backend.ts'
import type { Bucket } from './buckets.ts'
import { BackendError } from './error.ts'
import {
  Flag,
  HEADER_BYTES,
  KINDS,
  Kind,
  MAIN_TABLE_AT,
  NODE_HEADER_BYTES,
  NO_PAGE,
  ROOT_AT,
  TABLE_BYTES,
  newestHead,
} from './lmdb-pages.ts'

/** Offset in a table record. */
const DEPTH_AT = 6
/** Offsets in a page header. */
const KIND_AT = 18
export const OFFSETS_END_AT = 20
/** The maximum number of contiguous leaves in one read. */
const LEAVES_PER_READ = 64

/** Leaves that are contiguous in the file. */
interface Run {
  readonly first: number
  readonly count: number
}

/** A sampled leaf, which represents `weight` leaves of its table. */
interface SampledLeaf {
  readonly page: number
  readonly weight: number
}

/** A cursor over a table. An LMDB read transaction must pin its pages until `close`. */
export class PagedRows implements RowCursor {
  readonly #pages: PageFile
  readonly #runs: Iterator<Run, void>
  readonly #release: () => void
  /** The current run of leaves, the offset of the current leaf in it, and the number of leaves after that one. */
  #leaves: Uint8Array = new Uint8Array(0)
  #leafAt = 0
  #leavesLeft = 0
  /** The position of the next row's entry in the leaf's offset array, and the end of that array. */
  #offsetAt = 0
  #offsetsEnd = 0
  /** Reused for every row whose value is on overflow pages. */
  #longRow = new Uint8Array(0)
  bytes = this.#leaves
  keyAt = 0
  valueAt = 0
  end = 0

  constructor(pages: PageFile, table: Buffer, release: () => void) {
    this.#pages = pages
    this.#runs = pages.runsOf(table)
    this.#release = release
  }

  /** @param release called by `close`, to unpin the pages */
  static of(path: string, bucket: Bucket, release: () => void): PagedRows {
    const pages = new PageFile(path)
    try {
      return pages.rowsOf(bucket, () => {
        pages.close()
        release()
      })
    } catch (error) {
      pages.close()
      throw error
    }
  }

  next(): boolean {
    endLoan(this.bytes, this.keyAt, this.end)
    if (this.#offsetAt === this.#offsetsEnd && !this.#nextLeaf()) return false
    const leaves = this.#leaves
    const node = this.#leafAt + HEADER_BYTES + uint16(leaves, this.#offsetAt)
    this.#offsetAt += 2
    const keyAt = node + NODE_HEADER_BYTES
    const valueAt = keyAt + uint16(leaves, node + 6)
    const length = uint16(leaves, node) + uint16(leaves, node + 2) * 0x1_0000
    if ((leaves[node + 4]! & Flag.long) !== 0) {
      this.#readLong(keyAt, valueAt, length)
      return true
    }
    this.bytes = leaves
    this.keyAt = keyAt
    this.valueAt = valueAt
    this.end = valueAt + length
    if (this.end > this.#leafAt + this.#pages.pageSize) throw this.#pages.corrupt('a row is cut off')
    return true
  }

  #nextLeaf(): boolean {
    do {
      if (this.#leavesLeft > 0) this.#leafAt += this.#pages.pageSize
      else {
        const { done, value: run } = this.#runs.next()
        if (done === true) return false
        this.#leaves = this.#pages.read(run.first, run.count)
        this.#leafAt = 0
        this.#leavesLeft = run.count
      }
      this.#leavesLeft--
      if ((this.#leaves[this.#leafAt + KIND_AT]! & KINDS) !== Kind.leaf)
        throw this.#pages.corrupt('a page is not the leaf that it should be')
      this.#offsetAt = this.#leafAt + HEADER_BYTES
      this.#offsetsEnd = this.#offsetAt + uint16(this.#leaves, this.#leafAt + OFFSETS_END_AT)
    } while (this.#offsetAt === this.#offsetsEnd)
    return true
  }

  /** Reads a row whose value is on overflow pages. */
  #readLong(keyAt: number, valueAt: number, length: number): void {
    const first = Buffer.from(this.#leaves.buffer, this.#leaves.byteOffset + valueAt, 8).readBigUInt64LE()
    const keyLength = valueAt - keyAt
    if (this.#longRow.length < keyLength + length) this.#longRow = new Uint8Array(2 * (keyLength + length))
    const row = this.#longRow.subarray(0, keyLength + length)
    row.set(this.#leaves.subarray(keyAt, valueAt))
    this.#pages.readAt(Number(first) * this.#pages.pageSize + HEADER_BYTES, row, keyLength)
    this.bytes = row
    this.keyAt = 0
    this.valueAt = keyLength
    this.end = row.length
  }

  close(): void {
    this.#release()
  }
}

/** Page-level access to a data file, as of the latest commit at the time it is opened. */
export class PageFile {
  readonly #path: string
  readonly #file: number
  readonly pageSize: number
  /** The record of the main table, which lists the other tables. */
  readonly #mainTable: Buffer
  /** Reused for every read, because faulting in fresh memory costs as much as the read itself. */
  readonly #memory: Uint8Array

  constructor(path: string) {
    this.#path = path
    this.#file = openSync(path, 'r')
    const { head, pageSize } = newestHead(this.#file)
    this.pageSize = pageSize
    this.#memory = new Uint8Array(LEAVES_PER_READ * pageSize)
    this.#mainTable = head.subarray(MAIN_TABLE_AT, MAIN_TABLE_AT + TABLE_BYTES)
  }

  /** Returns a cursor over a bucket. The cursors of a file share one buffer, so only one may be in use at a time. */
  rowsOf(bucket: Bucket, onClose: () => void = () => undefined): PagedRows {
    return new PagedRows(this, this.tableOf(bucket), onClose)
  }

  tableOf(bucket: Bucket): Buffer {
    // lmdb-js NUL-terminates table names.
    const name = Buffer.from(`${bucket}\0`)
    const tables = new PagedRows(this, this.#mainTable, () => undefined)
    while (tables.next()) {
      if (Buffer.compare(tables.bytes.subarray(tables.keyAt, tables.valueAt), name) === 0)
        return Buffer.from(tables.bytes.subarray(tables.valueAt, tables.end))
    }
    throw this.corrupt(`it has no table for the bucket ${bucket}`)
  }

  readAt(position: number, out: Uint8Array, from: number): void {
    const length = out.length - from
    if (readSync(this.#file, out, from, length, position) < length) throw this.corrupt('it is cut off')
  }

  /** @returns a view that is valid until the next call */
  read(first: number, count: number): Borrowed {
    const pages = this.#memory.subarray(0, count * this.pageSize)
    this.readAt(first * this.pageSize, pages, 0)
    return pages
  }

  /** Yields the leaves of a table in key order. */
  *runsOf(table: Buffer): Generator<Run, void> {
    const root = table.readBigUInt64LE(ROOT_AT)
    if (root !== NO_PAGE) yield* this.#runsBelow(Number(root), table.readUInt16LE(DEPTH_AT) - 1)
  }

  /** @param levels the height of this page above the leaves; 0 for a leaf */
  *#runsBelow(number: number, levels: number): Generator<Run, void> {
    if (levels === 0) {
      yield { first: number, count: 1 }
      return
    }
    const children = this.#childrenOf(number)
    if (levels > 1) {
      for (const child of children) yield* this.#runsBelow(child, levels - 1)
      return
    }
    for (let i = 0; i < children.length;) {
      const first = children[i]!
      let count = 1
      while (count < LEAVES_PER_READ && children[i + count] === first + count) count++
      yield { first, count }
      i += count
    }
  }

  /** Yields about `count` evenly spaced leaves of a table. */
  *sampleOf(table: Buffer, count: number): Generator<SampledLeaf, void> {
    const root = table.readBigUInt64LE(ROOT_AT)
    if (root === NO_PAGE) return
    yield* this.#sampleBelow({ page: Number(root), weight: 1 }, table.readUInt16LE(DEPTH_AT) - 1, count)
  }

  *#sampleBelow(top: SampledLeaf, levels: number, count: number): Generator<SampledLeaf, void> {
    if (levels === 0) {
      yield top
      return
    }
    const children = this.#childrenOf(top.page)
    const taken = Math.min(children.length, count)
    const step = children.length / taken
    for (let i = 0; i < taken; i++) {
      const child = { page: children[Math.floor((i + 0.5) * step)]!, weight: top.weight * step }
      yield* this.#sampleBelow(child, levels - 1, Math.ceil(count / taken))
    }
  }

  #childrenOf(number: number): number[] {
    const page = Buffer.from(this.read(number, 1).buffer, 0, this.pageSize)
    if ((page[KIND_AT]! & KINDS) !== Kind.branch)
      throw this.corrupt(`page ${number} is not the branch that it should be`)
    const places = page.readUInt16LE(OFFSETS_END_AT) / 2
    return Array.from({ length: places }, (_, i) =>
      page.readUIntLE(HEADER_BYTES + page.readUInt16LE(HEADER_BYTES + 2 * i), 6),
    )
  }

  corrupt(what: string): BackendError {
    return new BackendError('corruptFile', `${this.#path} is corrupt: ${what}`)
  }

  close(): void {
    closeSync(this.#file)
  }
}

export function uint16(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8)
}
