/**
 * Reads a table directly from the pages of a data file, and verifies everything on the way. The cursor of lmdb-js
 * verifies nothing, and costs a native call and several allocations per row.
 */
import { type Borrowed, endLoan, reseedCrc32c } from '@etcd-ts/platform'
import type { KnownChecksum, RowCursor, RowVisitor, StoredRow } from '../backend.ts'
import { type Bucket, bucketIndex, bucketNames } from '../buckets.ts'
import { CHECKSUM_BYTES, Digest, checksumAt, decodeDigests } from '../checksums.ts'
import { type BackendError, corruptRow, isCorruptFile } from '../error.ts'
import { compareBytes } from '../key-order.ts'
import { hasIntactRows } from './leaf-checksums.ts'
import { DIGESTS_KEY, tableKey } from './file.ts'
import { Leaves } from './leaves.ts'
import { LongValues } from './long-values.ts'
import { recoverHead } from './lost-meta.ts'
import { Flag, NODE_HEADER_BYTES, PageFile, type PagedTable, TABLE_BYTES, nodeAt, uint16 } from './pages.ts'
import { ReadAhead } from './read-ahead.ts'
import type { StoreReader } from '../row-store.ts'

/** Beyond this many corrupt rows and pages, a table is given up. */
const SALVAGE_ERRORS_MAX = 10_000

export const NO_TABLE: PagedTable = { depth: 0, root: 0, rows: 0, pages: 0, compare: compareBytes }

export interface PagedRowsOptions {
  /** The table's bucket, and the digest that its rows must add up to. Omitted if the rows have no checksums. */
  readonly checksums?: { readonly bucket: number; readonly digest: Digest } | undefined
  /** Receives the error for a row with a wrong checksum, which is then skipped. Default: it is thrown. */
  readonly onCorruptRow?: ((error: BackendError) => void) | undefined
  /** Called by `close`. */
  readonly onClose?: (() => void) | undefined
}

/**
 * A cursor over a table. Its methods throw BackendError `corruptFile`. So does `next` at the end if rows are missing or
 * stale, unless it has skipped any.
 */
export class PagedRows implements RowCursor {
  readonly #pages: PageFile
  /** That of `#pages`. Asking a buffer for it is a call into C++. */
  readonly #memory: ArrayBufferLike
  readonly #table: PagedTable
  readonly #options: PagedRowsOptions
  readonly #leaves: Leaves
  /** The offset of the current leaf in the memory of `#pages`. */
  #leafAt = 0
  /** The position of the next row in the leaf, and the leaf's number of rows. */
  #row = 0
  #rows = 0
  /** If not, its rows are verified one by one, to find the corrupt ones. */
  #isLeafIntact = false
  #skipped = 0
  #hasSought = false
  readonly #seen = new Digest()
  readonly #longValues: LongValues
  readonly #readAhead: ReadAhead
  /** Makes `next` stay at the current row. */
  #repeats = false
  bytes: Borrowed
  keyAt = 0
  valueAt = 0
  end = 0
  checksum: number | undefined
  place: number | undefined
  /** The length of the current value if it is known instead of read, or else 0. */
  #unreadBytes = 0
  /** LMDB's flags of the current row. */
  flags = 0

  constructor(pages: PageFile, table: PagedTable, options: PagedRowsOptions = {}) {
    this.#pages = pages
    this.#memory = pages.memory.buffer
    this.#table = table
    this.#options = options
    this.#leaves = new Leaves(pages, table)
    this.#longValues = new LongValues(pages)
    this.#readAhead = new ReadAhead(pages, table, this.#leaves)
    this.bytes = pages.memory
  }

  /** Moves to the row with `key`. @returns its value, which is valid until the next call */
  peek(key: Uint8Array): Borrowed | undefined {
    this.#readAhead.extent = 'lookups'
    this.#seek(key)
    return this.next() && this.#compareCurrent(key) === 0 ? this.#viewOf(this.valueAt, this.end) : undefined
  }

  /** Only a new cursor can scan from an empty key. @see RowReader.scan */
  scan(from: Uint8Array, to: Uint8Array | undefined, visit: RowVisitor, known?: KnownChecksum): void {
    this.#readAhead.extent = 'range'
    if (from.length > 0) this.#seek(from)
    const stored = this.#options.checksums && (this as StoredRow)
    while (this.next(stored && known) && (to === undefined || this.#compareCurrent(to) < 0)) {
      // A caller that continues from such a row would never finish.
      if (this.#compareCurrent(from) < 0)
        throw this.#pages.corruptPage(this.#leaves.current!.page, 'has keys that do not ascend')
      if (!visit(this.#viewOf(this.keyAt, this.valueAt), this.#viewOf(this.valueAt, this.end), stored)) return
    }
  }

  get isUnread(): boolean {
    return this.#unreadBytes > 0
  }

  extendCrc(crc: number): number {
    const length = this.end - this.keyAt + this.#unreadBytes
    return reseedCrc32c(this.checksum!, length, this.#options.checksums!.bucket, crc)
  }

  #compareCurrent(key: Uint8Array): number {
    return compareBytes(this.bytes, this.keyAt, this.valueAt - this.keyAt, key, 0, key.length)
  }

  /** A faster `bytes.subarray`. */
  #viewOf(at: number, end: number): Borrowed {
    return new Uint8Array(
      this.bytes === this.#pages.memory ? this.#memory : this.#longValues.memory,
      at,
      end - at,
    )
  }

  /** Makes `next` continue with the first row at or above `key`. This is cheapest just ahead of the current row. */
  #seek(key: Uint8Array): void {
    this.#hasSought = true
    if (this.#row < this.#rows && this.#compare(this.#row, key) === 0) return
    // A scan in steps continues with the row at which it stopped. Reading a long one again would lose the rest of its run.
    this.#repeats =
      this.flags === Flag.long && !this.isUnread && this.keyAt < this.end && this.#compareCurrent(key) === 0
    if (this.#repeats) return
    this.#longValues.stopReadingAhead()
    const leaves = this.#leaves
    const isInLeaf = this.keyAt < this.end && this.#compare(this.#row - 1, key) <= 0 && this.#covers(key)
    // The current row may be returned again, so its loan does not end.
    this.keyAt = this.end
    if (isInLeaf) this.#row--
    else if (leaves.seek(key)) this.#enterLeaf()
    while (this.#row < this.#rows && this.#compare(this.#row, key) < 0) this.#row++
    if (this.#row < this.#rows && this.#compare(this.#row, key) === 0) return
    // A wrong key in a branch or a row can lead a lookup past its target. Verifying the row before shows that.
    if (this.#row === 0) {
      const low = leaves.current?.low
      if (low === undefined) return
      leaves.seek(low, true)
      this.#enterLeaf()
      this.#row = this.#rows
    }
    this.#row--
    this.#readRow()
  }

  #covers(key: Uint8Array): boolean {
    const { high } = this.#leaves.current!
    return high === undefined || this.#table.compare(key, 0, key.length, high, 0, high.length) < 0
  }

  /** Compares the key of a row in the current leaf with `key`. */
  #compare(row: number, key: Uint8Array): number {
    const { memory } = this.#pages
    const node = nodeAt(memory, this.#leafAt, row)
    return this.#table.compare(memory, node + NODE_HEADER_BYTES, uint16(memory, node + 6), key, 0, key.length)
  }

  next(known?: KnownChecksum): boolean {
    if (this.#repeats) {
      this.#repeats = false
      return true
    }
    do {
      endLoan(this.bytes, this.keyAt, this.end)
      if (this.#row < this.#rows) continue
      if (!this.#leaves.next()) return this.#finish()
      this.#readAhead.beforeLeaf()
      this.#enterLeaf()
    } while (!this.#readRow(known))
    return true
  }

  /** Yields this new cursor at each intact row from the leaf of `from` on, and undefined for each corrupt row or page. */
  *salvage(from: Uint8Array): Generator<this | undefined> {
    for (let errors = 0; ;) {
      try {
        if (!this.#hasSought) {
          this.#hasSought = true
          if (this.#leaves.seek(from)) this.#enterLeaf()
        }
        while (this.next()) yield this
        return
      } catch (error) {
        if (!isCorruptFile(error) || ++errors > SALVAGE_ERRORS_MAX) throw error
        this.keyAt = this.end = 0
        yield undefined
      }
    }
  }

  /** @returns false if the row is skipped */
  #readRow(known?: KnownChecksum): boolean {
    const pages = this.#pages
    let { view } = pages
    const node = nodeAt(pages.memory, this.#leafAt, this.#row++)
    const length = view.getUint32(node, true)
    this.flags = view.getUint16(node + 4, true)
    this.bytes = pages.memory
    this.keyAt = node + NODE_HEADER_BYTES
    this.valueAt = this.keyAt + view.getUint16(node + 6, true)
    this.end = this.valueAt + length
    this.place = undefined
    this.#unreadBytes = 0
    if (this.flags === Flag.long) {
      if (!this.#readLong(known)) return true
      view = this.#longValues.view
    }
    const { checksums } = this.#options
    if (checksums === undefined) {
      this.#seen.add(0)
      return true
    }
    this.end -= CHECKSUM_BYTES
    if (length < CHECKSUM_BYTES || this.flags > Flag.long) return this.#skip(checksums.bucket)
    const checksum = view.getUint32(this.end, true)
    const isVerified = this.#isLeafIntact && this.flags !== Flag.long
    if (!isVerified && checksum !== checksumAt(checksums.bucket, view, this.keyAt, this.end))
      return this.#skip(checksums.bucket)
    this.#accept(checksum)
    return true
  }

  #accept(checksum: number): void {
    this.#seen.add(checksum)
    this.checksum = checksum
  }

  #skip(bucket: number): false {
    const { bytes, keyAt, valueAt, end } = this
    const row = corruptRow(bucketNames[bucket]!, bytes.subarray(keyAt, valueAt), bytes.subarray(valueAt, end))
    const error = this.#pages.corruptPage(this.#leaves.current!.page, 'has a row with a wrong checksum', row)
    if (this.#options.onCorruptRow === undefined) throw error
    this.#options.onCorruptRow(error)
    this.#skipped++
    return false
  }

  #enterLeaf(): void {
    const pages = this.#pages
    this.#row = this.#rows = 0
    this.#leafAt = this.#leaves.read()
    this.#rows = pages.checkLeaf(this.#table, this.#leaves.current!, this.#leafAt)
    const bucket = this.#options.checksums?.bucket
    this.#isLeafIntact = bucket !== undefined && hasIntactRows(pages, this.#leafAt, this.#rows, bucket)
  }

  /** Moves the current row, whose value has pages of its own, to `#longValues`. @returns false if it is known instead */
  #readLong(known: KnownChecksum | undefined): boolean {
    const length = this.end - this.valueAt
    const keyLength = this.valueAt - this.keyAt
    const longValues = this.#longValues
    const first = this.#pages.longValueAt(this.#leaves.current!.page, this.valueAt, length)
    // The factor is odd, so a change of either number alone changes the sum.
    this.place = (Math.imul(first, 0x9e3779b1) + length) | 0
    const checksum = known?.(this.#viewOf(this.keyAt, this.valueAt), this.place)
    if (checksum !== undefined) {
      longValues.stopReadingAhead()
      this.end = this.valueAt
      this.#unreadBytes = length - CHECKSUM_BYTES
      this.#accept(checksum)
      return false
    }
    this.#readAhead.beforeValue(this.#leafAt, this.#row - 1, known)
    this.valueAt = longValues.read(first, this.#leafAt, this.#row - 1, this.#rows)
    this.bytes = longValues.bytes
    this.keyAt = this.valueAt - keyLength
    this.end = this.valueAt + length
    return true
  }

  #finish(): false {
    this.keyAt = this.end
    if (this.#hasSought) return false
    const { checksums } = this.#options
    const rows = this.#seen.count + this.#skipped
    if (checksums !== undefined) {
      const { bucket, digest } = checksums
      // The true checksum of a skipped row is unknown, so only the number of rows can be compared then.
      if (this.#skipped > 0 ? rows !== digest.count : !this.#seen.equals(digest))
        throw this.#pages.corrupt(`rows of the bucket ${bucketNames[bucket]} are missing or stale`)
    }
    if (rows !== this.#table.rows)
      throw this.#pages.corrupt(`a table has ${rows} rows instead of ${this.#table.rows}`)
    return false
  }

  close(): void {
    this.#options.onClose?.()
  }
}

/** A cursor that reads only the leaves of a table, and no checksums. `end` may lie beyond `bytes`. */
class RowOutlines implements RowCursor {
  readonly #pages: PageFile
  readonly #table: PagedTable
  readonly #checksumBytes: number
  readonly #leaves: Leaves
  readonly #readAhead: ReadAhead
  #leafAt = 0
  #row = 0
  #rows = 0
  readonly bytes: Borrowed
  keyAt = 0
  valueAt = 0
  end = 0

  constructor(pages: PageFile, table: PagedTable, checksumBytes: number) {
    this.#pages = pages
    this.#table = table
    this.#checksumBytes = checksumBytes
    this.#leaves = new Leaves(pages, table)
    this.#readAhead = new ReadAhead(pages, table, this.#leaves)
    this.bytes = pages.memory
  }

  next(): boolean {
    const pages = this.#pages
    if (this.#row === this.#rows) {
      if (!this.#leaves.next()) return false
      this.#readAhead.beforeLeaf()
      this.#leafAt = this.#leaves.read()
      this.#row = 0
      this.#rows = pages.checkLeaf(this.#table, this.#leaves.current!, this.#leafAt)
    }
    const node = nodeAt(pages.memory, this.#leafAt, this.#row++)
    this.keyAt = node + NODE_HEADER_BYTES
    this.valueAt = this.keyAt + pages.view.getUint16(node + 6, true)
    const length = pages.view.getUint32(node, true)
    if (pages.view.getUint16(node + 4, true) === Flag.long)
      pages.longValueAt(this.#leaves.current!.page, this.valueAt, length)
    this.end = this.valueAt + Math.max(0, length - this.#checksumBytes)
    return true
  }

  close(): void {}
}

/** The buckets of a data file, read from its pages. */
export class PagedBuckets implements StoreReader {
  readonly pages: PageFile
  /** By bucket index. Undefined if the file is in a format without checksums. */
  readonly digests: readonly Digest[] | undefined
  readonly #tables = new Map<string, PagedTable>()

  /** @throws BackendError `corruptFile`, `foreignFile` */
  constructor(pages: PageFile) {
    this.pages = pages
    this.digests = this.#readMainTable()
    // Only digests can prove that the commit is whole.
    if (pages.head.isRecovered && this.digests === undefined)
      throw pages.corrupt('its meta pages are inconsistent')
  }

  #readMainTable(): Digest[] | undefined {
    const { pages } = this
    let digests: Digest[] | undefined
    const row = new PagedRows(pages, pages.tableOf(pages.head.mainTable))
    while (row.next()) {
      const key = Buffer.from(row.bytes.subarray(row.keyAt, row.valueAt))
      const value = Buffer.from(row.bytes.subarray(row.valueAt, row.end))
      if (row.flags === 0 && key.equals(DIGESTS_KEY) && (digests = decodeDigests(value))) continue
      if (row.flags !== Flag.table || value.length !== TABLE_BYTES)
        throw pages.corrupt('its list of tables is invalid, or is from a later release')
      this.#tables.set(key.toString('latin1'), pages.tableOf(value))
    }
    // A crash can leave a new file with only some of its tables.
    const names = bucketNames.map((bucket) => tableKey(bucket, digests !== undefined).toString())
    if ([...this.#tables.keys()].some((name) => !names.includes(name)))
      throw pages.corrupt('it has a table with an unknown name')
    return digests
  }

  tableOf(bucket: Bucket): PagedTable {
    return this.#tables.get(tableKey(bucket, this.digests !== undefined).toString()) ?? NO_TABLE
  }

  /** Returns a cursor over a bucket. The cursors of a file share one buffer, so only one may be in use at a time. */
  allRows(bucket: Bucket, options: Omit<PagedRowsOptions, 'checksums'> = {}): PagedRows {
    const index = bucketIndex[bucket]
    const checksums = this.digests && { bucket: index, digest: this.digests[index]! }
    return new PagedRows(this.pages, this.tableOf(bucket), { ...options, checksums })
  }

  outline(): StoreReader {
    const checksumBytes = this.digests === undefined ? 0 : CHECKSUM_BYTES
    return {
      peek: (bucket, key) => this.peek(bucket, key),
      scan: (bucket, from, to, visit) => this.scan(bucket, from, to, visit),
      allRows: (bucket) => new RowOutlines(this.pages, this.tableOf(bucket), checksumBytes),
    }
  }

  peek(bucket: Bucket, key: Uint8Array): Borrowed | undefined {
    return this.allRows(bucket).peek(key)
  }

  scan(bucket: Bucket, from: Uint8Array, to: Uint8Array | undefined, visit: RowVisitor): void {
    this.allRows(bucket).scan(from, to, visit)
  }
}

/** Opens the file at `path` for reading its pages. The caller closes `pages`. */
export function openBuckets(path: string, head = recoverHead): PagedBuckets {
  const pages = new PageFile(path, { head })
  try {
    return new PagedBuckets(pages)
  } catch (error) {
    pages.close()
    throw error
  }
}
