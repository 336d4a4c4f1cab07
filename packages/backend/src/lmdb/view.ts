/**
 * Reads the rows of one commit, and verifies each before it is returned. Single rows are looked up through LMDB's memory
 * map. Consecutive rows are read from their pages, which costs one system call and one CRC for many.
 */
import type { Transaction } from 'lmdb'
import { type Borrowed, endLoan } from '@etcd-ts/platform'
import type { KnownChecksum, RowCursor, RowVisitor } from '../backend.ts'
import { type Bucket, bucketIndex } from '../buckets.ts'
import { CHECKSUM_BYTES, type Digest, checksumOf, decodeDigests } from '../checksums.ts'
import { type BackendError, type CorruptRow, corruptRow, isCorruptFile } from '../error.ts'
import { DIGESTS_KEY, tableKey } from './file.ts'
import { PageFile, ROOT_AT, TABLE_BYTES, uint64 } from './pages.ts'
import { NO_TABLE, PagedRows } from './rows.ts'
import type { Table } from './writing.ts'

/**
 * The buckets whose rows are overwritten, and read again while a member runs. A stale row has a valid checksum, so a
 * lookup first verifies the digest, which takes a few rows.
 */
const REREAD: ReadonlySet<Bucket> = new Set(['cluster', 'members', 'members_removed', 'meta'])
const NO_BYTES = new Uint8Array(0)

/** A cursor over a bucket in a view, and the memory into which it reads. */
export interface PageCursor {
  readonly view: LmdbView
  readonly bucket: Bucket
  readonly rows: PagedRows
  readonly memory: Buffer
}

export interface ViewedFile {
  readonly path: string
  readonly descriptor: number
  /** The cursor that was used last, unless it is in use. The next read continues with it, or reuses its memory. */
  idleCursor: PageCursor | undefined
  /** The main table. */
  readonly root: Table
  readonly tables: readonly Table[]
  readonly hasChecksums: boolean
  /** Called with each corruption before it is thrown. */
  onCorrupt(error: BackendError): void
  /** Reports a corruption. @returns the error to throw */
  corrupt(what: string, row?: CorruptRow): BackendError
  /** Reports an error of LMDB if it means corruption. @returns the error to throw */
  translate(error: unknown): unknown
}

interface ReadOptions {
  readonly transaction: Transaction
}

interface ValueBuffer extends Buffer {
  /** Marks the buffer that lmdb-js reuses. Any other may be a view of the read-only map. */
  readonly isGlobal?: boolean
}

/** lmdb-js accepts the options of `get` here, although its type declarations omit them. */
interface ReadableTable extends Table {
  getBinaryFast(key: Uint8Array, options?: ReadOptions): ValueBuffer | undefined
}

/** The buffer into which lmdb-js copies a value, and its memory. Asking a buffer for that is a call into C++. */
interface Lent {
  readonly bytes: ValueBuffer
  readonly memory: ArrayBufferLike
  readonly view: DataView
  readonly at: number
}

let lent: Lent | undefined

/** Every method throws BackendError `corruptFile`. */
export class LmdbView {
  readonly #file: ViewedFile
  readonly #options: ReadOptions

  constructor(file: ViewedFile, transaction: Transaction) {
    this.#file = file
    this.#options = { transaction }
  }

  peek(bucket: Bucket, key: Uint8Array, readsAhead = false): Borrowed | undefined {
    const { tables, hasChecksums } = this.#file
    const index = bucketIndex[bucket]
    if (bucket !== 'key' && hasChecksums && REREAD.has(bucket))
      this.scan(bucket, NO_BYTES, undefined, () => true)
    if (readsAhead) return this.#peekInPages(bucket, key)
    const found = this.#get(tables[index]!, key)
    if (found === undefined) return undefined
    const { bytes, memory, view, at } = found
    if (!hasChecksums) return new Uint8Array(memory, at, bytes.length)
    const length = this.#verify(bucket, key, view, at, at + bytes.length) - at
    return new Uint8Array(memory, at, length)
  }

  #peekInPages(bucket: Bucket, key: Uint8Array): Borrowed | undefined {
    const cursor = this.#takeCursor(bucket, key)
    const value = cursor.rows.peek(key)
    this.#file.idleCursor = cursor
    return value
  }

  /** Returns the checksum that is stored with a row, without verifying it. */
  storedChecksum(bucket: number, key: Uint8Array): number | undefined {
    const found = this.#get(this.#file.tables[bucket]!, key)
    if (found === undefined) return undefined
    const { bytes, view, at } = found
    return bytes.length < CHECKSUM_BYTES ? 0 : view.getUint32(at + bytes.length - CHECKSUM_BYTES, true)
  }

  /** Returns the root page of a bucket, without verifying it. */
  rootOf(bucket: Bucket): number | undefined {
    const record = this.#get(this.#file.root, tableKey(bucket, this.#file.hasChecksums))
    const root = record && uint64(record.view, record.at + ROOT_AT)
    return Number.isSafeInteger(root) ? root : undefined
  }

  /** Only for a file with checksums. */
  digests(): Digest[] {
    const found = this.#get(this.#file.root, DIGESTS_KEY)
    const digests = found && decodeDigests(new Uint8Array(found.memory, found.at, found.bytes.length))
    if (digests === undefined) throw this.#file.corrupt('its digests are missing')
    return digests
  }

  scan(
    bucket: Bucket,
    from: Uint8Array,
    to: Uint8Array | undefined,
    visit: RowVisitor,
    known?: KnownChecksum,
  ): void {
    const cursor = this.#takeCursor(bucket, from)
    cursor.rows.scan(from, to, visit, known)
    this.#file.idleCursor = cursor
  }

  /** Returns a cursor with memory of its own, which other reads do not disturb. */
  allRows(bucket: Bucket, onClose: () => void): RowCursor {
    return this.#newCursor(bucket, undefined, onClose).rows
  }

  /** A visitor may read too, so a cursor is not idle until its read has ended. After an error it is dropped. */
  #takeCursor(bucket: Bucket, from: Uint8Array): PageCursor {
    const idle = this.#file.idleCursor
    this.#file.idleCursor = undefined
    const continues = from.length > 0 && idle?.view === this && idle.bucket === bucket
    return continues ? idle : this.#newCursor(bucket, idle?.memory)
  }

  #newCursor(bucket: Bucket, memory?: Buffer, onClose?: () => void): PageCursor {
    const { path, root, hasChecksums } = this.#file
    let pages: PageFile
    try {
      pages = new PageFile(path, { owner: this.#file, memory })
    } catch (error) {
      if (isCorruptFile(error)) this.#file.onCorrupt(error)
      throw error
    }
    pages.onCorrupt = (error) => this.#file.onCorrupt(error)
    const index = bucketIndex[bucket]
    const checksums = hasChecksums ? { bucket: index, digest: this.digests()[index]! } : undefined
    const record = this.#get(root, tableKey(bucket, hasChecksums))
    if (record !== undefined && record.bytes.length !== TABLE_BYTES)
      throw this.#file.corrupt('its list of tables is invalid')
    const table = record ? pages.tableOf(new Uint8Array(record.memory, record.at, TABLE_BYTES)) : NO_TABLE
    return {
      view: this,
      bucket,
      rows: new PagedRows(pages, table, { checksums, onClose }),
      memory: pages.memory,
    }
  }

  /** Verifies a row whose stored value is `view[at, end)`. @returns the offset of its checksum */
  #verify(bucket: Bucket, key: Uint8Array, view: DataView, at: number, end: number): number {
    const checksumAt = end - CHECKSUM_BYTES
    const isRight =
      checksumAt >= at &&
      checksumOf(bucketIndex[bucket], key, view, at, checksumAt) === view.getUint32(checksumAt, true)
    if (isRight) return checksumAt
    const row = corruptRow(bucket, key, new Uint8Array(view.buffer, at, end - at))
    throw this.#file.corrupt('a row has a wrong checksum', row)
  }

  /** @returns a value that is valid until the next read */
  #get(table: Table, key: Uint8Array): Lent | undefined {
    if (lent?.bytes.isGlobal === true) endLoan(lent.bytes, 0, lent.bytes.length)
    let bytes: ValueBuffer | undefined
    try {
      bytes = (table as ReadableTable).getBinaryFast(key, this.#options)
    } catch (error) {
      throw this.#file.translate(error)
    }
    if (bytes === undefined) return undefined
    if (lent?.bytes !== bytes) {
      const { buffer: memory, byteOffset: at } = bytes
      lent = { bytes, memory, view: new DataView(memory), at }
    }
    return lent
  }
}
