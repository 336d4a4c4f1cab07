/**
 * Reads and verifies the pages of a data file without LMDB, which trusts them and would crash on an inconsistent one.
 * All numbers are little-endian.
 *
 *     page     header, node offsets (2 bytes each, relative to the end of the header), free space, nodes
 *     header   page number (8), transaction (8), unused (2), kind (2), end of the offsets (2), start of the nodes (2)
 *     branch   a node is: child (6), length of the key (2), key
 *     leaf     a node is: length of the value (4), flags (2), length of the key (2), key, value
 *     value    with flag 1: its first page (8), transaction (8), number of pages (8); with flag 2: a table
 *     table    unused (4), flags (2), depth (2), three page counts (8 each), rows (8), root page (8; all ones if empty)
 */
// oxlint-disable-next-line no-restricted-imports -- LMDB does its own I/O, which bypasses `Disk`
import { closeSync, fstatSync, openSync, readSync } from 'node:fs'
import { type Borrowed, canReadAhead, errorCode, readAhead } from '@etcd-ts/platform'
import { type BackendError, type CorruptRow, corruptFile } from '../error.ts'
import { type Head, newestHead } from './file.ts'
import { compareBytes } from '../key-order.ts'
import type { Span } from './read-plan.ts'

export const HEADER_BYTES = 24
export const NODE_HEADER_BYTES = 8
export const TABLE_BYTES = 48
export const ROOT_AT = 40
/** Offsets in a page header. */
export const TRANSACTION_AT = 8
export const KIND_AT = 18
export const OFFSETS_END_AT = 20
export const NODES_START_AT = 22
/** In the first page of a long value, instead of the two above. */
export const PAGE_COUNT_AT = 20

export const Kind = { branch: 1, leaf: 2, long: 4 } as const
export const Flag = { long: 1, table: 2 } as const

export const META_PAGES = 2
export const DEPTH_MAX = 32
/** The most pages that are read at once, unless one value has more. */
export const READ_PAGES_MAX = 64

/** A B-tree of rows. */
export interface PagedTable {
  /** 0 if the table is empty. */
  readonly depth: number
  readonly root: number
  readonly rows: number
  /** Branches, leaves and the pages of long values. Not verified. */
  readonly pages: number
  readonly compare: typeof compareBytes
}

/** A page, and the range `[low, high)` of the keys that a lookup expects in it. */
export interface Subtree {
  readonly page: number
  readonly low: Uint8Array | undefined
  readonly high: Uint8Array | undefined
}

/** What a `PageFile` can take over instead of creating its own. */
export interface PageFileParts {
  /** Has the file open, and is asked before each read, because it may close it. `close` must then not be called. */
  readonly owner?: { readonly descriptor: number } | undefined
  /** The commit to read, or how to find it. Default: `newestHead` */
  readonly head?: Head | typeof newestHead | undefined
  /** That of another `PageFile` of the same file, which is no longer used. */
  readonly memory?: Buffer | undefined
}

/**
 * Page-level access to a data file, as of the latest commit at the time it is opened. If the file is in use, an LMDB
 * read transaction must pin that commit. Every method throws BackendError `corruptFile`, naming the page.
 */
export class PageFile {
  readonly #path: string
  readonly #file: { readonly descriptor: number }
  readonly head: Head
  readonly pageSize: number
  /** The number of whole pages in the file. Free pages at the end may never have been written. */
  readonly filePages: number
  /** Reused for every read, because faulting in fresh memory costs as much as the read itself. */
  readonly memory: Buffer
  readonly view: DataView
  /** The offset of a page of `memory` that no read uses. Leaves and branches are read in front of it. */
  readonly scratchAt: number
  /** The offset of the rest of `memory`, which is for `LongValues`. */
  readonly longValuesAt: number
  /** Called with each run of pages that is reached. */
  onReached: ((first: number, count: number) => void) | undefined
  /** Called with each corruption that is found. */
  onCorrupt: ((error: BackendError) => void) | undefined
  /** Whether scans may call `readAhead`. */
  readsAhead = canReadAhead()

  constructor(path: string, { owner, head = newestHead, memory }: PageFileParts = {}) {
    this.#path = path
    this.#file = owner ?? { descriptor: openSync(path, 'r') }
    try {
      this.head = typeof head === 'function' ? head(this.#file.descriptor, path) : head
    } catch (error) {
      if (owner === undefined) this.close()
      throw error
    }
    this.pageSize = this.head.pageSize
    this.filePages = Math.floor(fstatSync(this.#file.descriptor).size / this.pageSize)
    this.scratchAt = READ_PAGES_MAX * this.pageSize
    this.longValuesAt = this.scratchAt + this.pageSize
    this.memory = memory ?? Buffer.allocUnsafeSlow(2 * this.longValuesAt)
    this.view = new DataView(this.memory.buffer)
  }

  /** Decodes a table record. @param flags what LMDB's flags for the order of keys must be */
  tableOf(bytes: Uint8Array, flags = 0, compare = compareBytes): PagedTable {
    const record = Buffer.from(bytes)
    const depth = record.readUInt16LE(6)
    const isEmpty = record.readBigInt64LE(ROOT_AT) === -1n
    if ((record[4]! & 0x7f) !== flags || depth > DEPTH_MAX || isEmpty !== (depth === 0))
      throw this.corrupt('the record of a table is invalid')
    const field = (at: number): number => Number(record.readBigUInt64LE(at))
    return { depth, root: field(ROOT_AT), rows: field(32), pages: field(8) + field(16) + field(24), compare }
  }

  /** Reads a branch to the start of `memory`, and verifies its layout. @returns its number of children */
  readBranch(page: number): number {
    this.read(page, 1)
    return this.#checkNodes(page, 0, Kind.branch)
  }

  /** Verifies the leaf that has been read to `memory[at]`. @returns its number of rows */
  checkLeaf(table: PagedTable, { page, low, high }: Subtree, at: number): number {
    const { memory } = this
    const count = this.#checkNodes(page, at, Kind.leaf)
    const compare = (node: number, key: Uint8Array): number =>
      table.compare(memory, node + NODE_HEADER_BYTES, uint16(memory, node + 6), key, 0, key.length)
    const isBelow = low !== undefined && compare(nodeAt(memory, at, 0), low) < 0
    if (isBelow || (high !== undefined && compare(nodeAt(memory, at, count - 1), high) >= 0))
      throw this.corruptPage(page, 'has keys that belong elsewhere')
    return count
  }

  /** Verifies that the nodes of the page at `memory[at]` exactly fill its end. @returns their number */
  #checkNodes(page: number, at: number, kind: number): number {
    const { view } = this
    this.#checkHeader(view, page, at, kind)
    const offsetsEnd = view.getUint16(at + OFFSETS_END_AT, true)
    const nodesStart = view.getUint16(at + NODES_START_AT, true)
    const body = at + HEADER_BYTES
    const bodyBytes = this.pageSize - HEADER_BYTES
    if (offsetsEnd === 0 || offsetsEnd % 2 === 1 || offsetsEnd > nodesStart || nodesStart > bodyBytes)
      throw this.corruptPage(page, 'has no room for its nodes')
    let usedBytes = 0
    for (let i = 0; i < offsetsEnd; i += 2) {
      const offset = view.getUint16(body + i, true)
      if (offset < nodesStart || offset + NODE_HEADER_BYTES > bodyBytes)
        throw this.corruptPage(page, 'has a node outside of it')
      const node = body + offset
      let size = NODE_HEADER_BYTES + view.getUint16(node + 6, true)
      if (kind === Kind.leaf)
        size += view.getUint16(node + 4, true) === Flag.long ? HEADER_BYTES : view.getUint32(node, true)
      if (offset + size > bodyBytes) throw this.corruptPage(page, 'has a node that is cut off')
      usedBytes += size + (size & 1)
    }
    if (usedBytes !== bodyBytes - nodesStart) throw this.corruptPage(page, 'is not filled by its nodes')
    return offsetsEnd / 2
  }

  #checkHeader(view: DataView, page: number, at: number, kind: number): void {
    if (uint64(view, at) !== page) throw this.corruptPage(page, 'has the number of another page')
    // LMDB would take such a page for one that it has already copied, and write to its read-only map.
    if (uint64(view, at + TRANSACTION_AT) > this.head.transaction)
      throw this.corruptPage(page, 'is newer than the last commit')
    const actual = view.getUint16(at + KIND_AT, true)
    if (actual !== kind) throw this.corruptPage(page, `is of kind ${actual} instead of ${kind}`)
  }

  /**
   * Verifies the reference at `memory[at]` to a value of `length` bytes.
   *
   * @returns the first page of the value
   */
  longValueAt(leaf: number, at: number, length: number): number {
    const first = uint64(this.view, at)
    const count = uint64(this.view, at + 16)
    if (uint64(this.view, at + 8) > this.head.transaction || count * this.pageSize < HEADER_BYTES + length)
      throw this.corruptPage(leaf, 'has an invalid reference to a value')
    this.reach(first, count)
    return first
  }

  /** Verifies the header, at `view[at]`, of the value that `memory[referenceAt]` refers to. */
  checkLong(first: number, referenceAt: number, view: DataView, at: number): void {
    this.#checkHeader(view, first, at, Kind.long)
    if (view.getUint32(at + PAGE_COUNT_AT, true) !== uint64(this.view, referenceAt + 16))
      throw this.corruptPage(first, 'does not hold the value that it should')
  }

  /** Reads pages into `memory`. @returns a view that is valid until the next call */
  read(first: number, count: number): Borrowed {
    this.readTo(this.view, 0, first, count * this.pageSize)
    return this.memory.subarray(0, count * this.pageSize)
  }

  /**
   * Reads from the start of `page` to `view[at]`. The end of the file or a bad sector may cut off what is only wanted.
   *
   * @returns the number of bytes read
   */
  readTo(view: DataView, at: number, page: number, neededBytes: number, wantedBytes = neededBytes): number {
    try {
      const bytes = readSync(this.#file.descriptor, view, at, wantedBytes, page * this.pageSize)
      if (bytes >= neededBytes) return bytes
    } catch (error) {
      if (errorCode(error) !== 'EIO') throw error
      // Some file systems, such as ZFS, fail the whole read instead of returning what precedes the bad sector.
      if (wantedBytes > neededBytes) return this.readTo(view, at, page, neededBytes)
      throw this.corruptPage(page, 'cannot be read: input/output error')
    }
    throw this.corruptPage(page, 'is cut off')
  }

  /** Starts reading a span into the page cache, and does not wait for it. */
  readAhead([start, end]: Span): void {
    readAhead(this.#file.descriptor, start, end - start)
  }

  /** Verifies a reference to a run of pages. */
  reach(first: number, count: number): void {
    const pages = Math.min(this.filePages, this.head.lastPage + 1)
    if (first < META_PAGES || first + count > pages)
      throw this.corruptPage(first, `is not among the ${pages} pages of the file`)
    this.onReached?.(first, count)
  }

  corruptPage(page: number, what: string, row?: CorruptRow): BackendError {
    return this.corrupt(`page ${page}, at offset ${page * this.pageSize}, ${what}`, row)
  }

  corrupt(what: string, row?: CorruptRow): BackendError {
    const error = corruptFile(this.#path, what, row)
    this.onCorrupt?.(error)
    return error
  }

  close(): void {
    closeSync(this.#file.descriptor)
  }
}

/** Returns the offset of the `i`th node of the page at `bytes[at]`. */
export function nodeAt(bytes: Uint8Array, at: number, i: number): number {
  return at + HEADER_BYTES + uint16(bytes, at + HEADER_BYTES + 2 * i)
}

export function uint16(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8)
}

/** Exact below 2^53. */
export function uint64(view: DataView, at: number): number {
  return view.getUint32(at, true) + view.getUint32(at + 4, true) * 2 ** 32
}
