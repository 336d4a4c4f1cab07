/**
 * Writes a new, densely packed data file from rows in key order, without LMDB, whose every `put` is a native call and a
 * lookup. `lmdb/pages.ts` and `lmdb/file.ts` describe the pages. Children precede their parents in the file.
 */
import { dirname } from 'node:path'
import { BulkFile, type Disk } from '@etcd-ts/platform'
import { type Bucket, bucketIndex, bucketNames } from '../buckets.ts'
import { CHECKSUM_BYTES, checksumAt, checksumOf, emptyDigests, encodeDigests } from '../checksums.ts'
import { compareBytes } from '../key-order.ts'
import { BUILT_TRANSACTION, DIGESTS_KEY, FILE_MODE, PAGE_BYTES, encodeMetaPage, tableKey } from './file.ts'
import {
  Flag,
  HEADER_BYTES,
  KIND_AT,
  Kind,
  META_PAGES,
  NODES_START_AT,
  NODE_HEADER_BYTES,
  OFFSETS_END_AT,
  PAGE_COUNT_AT,
  TABLE_BYTES,
  TRANSACTION_AT,
  nodeAt,
  uint16,
} from './pages.ts'

const OFFSET_BYTES = 2
/** LMDB moves the value of a larger node to overflow pages, so that a leaf has room for two nodes. */
const NODE_BYTES_MAX = (PAGE_BYTES - HEADER_BYTES) / 2 - OFFSET_BYTES
const REFERENCE_BYTES = 24
const WRITE_BYTES = 1024 * 1024
/** Disk space that a copy leaves free. One that filled the disk would take the running member down. */
const SPARE_BYTES = 1024 * 1024

/** Writes `bytes` to the file at `position`. They are reused afterwards. */
export type WriteAt = (bytes: Uint8Array, position: number) => void

/** Writes a page number, a count or a transaction id, in 8 bytes. */
function setNumber(view: DataView, at: number, number: number): void {
  view.setUint32(at, number, true)
  view.setUint32(at + 4, number / 2 ** 32, true)
}

function encodeNumbers(numbers: readonly number[]): Uint8Array {
  const view = new DataView(new ArrayBuffer(8 * numbers.length))
  for (const [i, number] of numbers.entries()) setNumber(view, 8 * i, number)
  return new Uint8Array(view.buffer)
}

/** Appends pages to the file, many per write. */
class Output {
  readonly #writeAt: WriteAt
  /** Starts with the pages that have not been written yet. It grows to hold the largest value. */
  bytes = new Uint8Array(WRITE_BYTES)
  view = new DataView(this.bytes.buffer)
  #bufferedBytes = 0
  nextPage = META_PAGES

  constructor(writeAt: WriteAt) {
    this.#writeAt = writeAt
  }

  /**
   * Appends `count` pages from `nextPage` on, and fills in the header of the first. Before the next call, the caller must
   * overwrite all that follows that header.
   *
   * @returns their offset in `bytes`
   */
  append(count: number, kind: number): number {
    const length = count * PAGE_BYTES
    if (this.#bufferedBytes + length > WRITE_BYTES) this.flush()
    if (length > this.bytes.length) {
      this.bytes = new Uint8Array(length)
      this.view = new DataView(this.bytes.buffer)
    }
    const at = this.#bufferedBytes
    this.bytes.fill(0, at, at + HEADER_BYTES)
    setNumber(this.view, at, this.nextPage)
    setNumber(this.view, at + TRANSACTION_AT, BUILT_TRANSACTION)
    this.view.setUint8(at + KIND_AT, kind)
    this.#bufferedBytes += length
    this.nextPage += count
    return at
  }

  flush(): void {
    const position = this.nextPage * PAGE_BYTES - this.#bufferedBytes
    this.#writeAt(this.bytes.subarray(0, this.#bufferedBytes), position)
    this.#bufferedBytes = 0
  }
}

/** A leaf or branch that is being filled. */
class NodePage {
  readonly bytes = Buffer.alloc(PAGE_BYTES)
  readonly view = new DataView(this.bytes.buffer)
  count = 0
  #nodesAt = PAGE_BYTES

  /** @param length of a node's key and value */
  hasRoom(length: number): boolean {
    const offsetsEnd = HEADER_BYTES + OFFSET_BYTES * (this.count + 1)
    return offsetsEnd + NODE_HEADER_BYTES + length + (length & 1) <= this.#nodesAt
  }

  /** Adds a node with the two numbers of its header. @returns the offset of the space for its value */
  add(low: number, high: number, key: Uint8Array, valueLength: number): number {
    const length = key.length + valueLength
    const node = (this.#nodesAt -= NODE_HEADER_BYTES + length + (length & 1))
    this.view.setUint16(HEADER_BYTES + OFFSET_BYTES * this.count++, node - HEADER_BYTES, true)
    this.view.setUint32(node, low, true)
    this.view.setUint16(node + 4, high, true)
    this.view.setUint16(node + 6, key.length, true)
    this.bytes.set(key, node + NODE_HEADER_BYTES)
    return node + NODE_HEADER_BYTES + key.length
  }

  /** Returns a view of the key of the last node. */
  lastKey(): Uint8Array {
    const keyAt = this.#nodesAt + NODE_HEADER_BYTES
    return this.bytes.subarray(keyAt, keyAt + uint16(this.bytes, keyAt - 2))
  }

  firstKey(): Uint8Array {
    const keyAt = nodeAt(this.bytes, 0, 0) + NODE_HEADER_BYTES
    return new Uint8Array(this.bytes.subarray(keyAt, keyAt + uint16(this.bytes, keyAt - 2)))
  }

  /** Whether `key` is above the key of the last node. */
  endsBelow(key: Uint8Array): boolean {
    if (this.count === 0) return true
    const keyAt = this.#nodesAt + NODE_HEADER_BYTES
    return compareBytes(this.bytes, keyAt, uint16(this.bytes, keyAt - 2), key, 0, key.length) < 0
  }

  /** Writes the page and empties it. @returns its number */
  writeTo(output: Output, kind: number): number {
    this.view.setUint16(OFFSETS_END_AT, OFFSET_BYTES * this.count, true)
    this.view.setUint16(NODES_START_AT, this.#nodesAt - HEADER_BYTES, true)
    const page = output.nextPage
    const at = output.append(1, kind)
    output.bytes.set(this.bytes.subarray(OFFSETS_END_AT), at + OFFSETS_END_AT)
    this.bytes.fill(0)
    this.count = 0
    this.#nodesAt = PAGE_BYTES
    return page
  }
}

/** A page that has been written, and the lowest key in or below it. */
interface Child {
  readonly page: number
  readonly key: Uint8Array
}

/** The children of the branch that is being filled at one level, and the bytes that their nodes take at most. */
interface OpenBranch {
  readonly children: Child[]
  bytes: number
}

const NO_KEY = new Uint8Array(0)

function branchBytesOf({ key }: Child): number {
  return OFFSET_BYTES + NODE_HEADER_BYTES + key.length + (key.length & 1)
}

/** Bulk-loads the B-tree of one table. */
class TableBuilder {
  readonly #output: Output
  readonly #branchPage = new NodePage()
  /** Lowest level first. */
  readonly #branches: OpenBranch[] = []
  readonly #counts = { branches: 0, leaves: 0, overflowPages: 0, rows: 0 }
  readonly leaf = new NodePage()

  constructor(output: Output) {
    this.#output = output
  }

  /** Adds a row to `leaf`. @returns the offset there of the space for `spaceBytes` */
  add(key: Uint8Array, valueLength: number, flags = 0, spaceBytes = valueLength): number {
    if (!this.leaf.hasRoom(key.length + spaceBytes)) this.#writeLeaf()
    this.#counts.rows++
    return this.leaf.add(valueLength, flags, key, spaceBytes)
  }

  /** Adds a row to `leaf`, and overflow pages to the output. @returns the offset there of the space for its value */
  addLong(key: Uint8Array, valueLength: number): number {
    const output = this.#output
    const count = Math.ceil((HEADER_BYTES + valueLength) / PAGE_BYTES)
    const referenceAt = this.add(key, valueLength, Flag.long, REFERENCE_BYTES)
    setNumber(this.leaf.view, referenceAt, output.nextPage)
    setNumber(this.leaf.view, referenceAt + 8, BUILT_TRANSACTION)
    setNumber(this.leaf.view, referenceAt + 16, count)
    this.#counts.overflowPages += count
    const at = output.append(count, Kind.long)
    output.view.setUint32(at + PAGE_COUNT_AT, count, true)
    output.bytes.fill(0, at + HEADER_BYTES + valueLength, at + count * PAGE_BYTES)
    return at + HEADER_BYTES
  }

  #writeLeaf(): void {
    const key = this.leaf.firstKey()
    this.#counts.leaves++
    this.#addChild(0, { key, page: this.leaf.writeTo(this.#output, Kind.leaf) })
  }

  #addChild(level: number, child: Child): void {
    const branch = (this.#branches[level] ??= { children: [], bytes: 0 })
    if (HEADER_BYTES + branch.bytes + branchBytesOf(child) > PAGE_BYTES) {
      // A branch must have two children, so the next one starts with the last of this one.
      const last = branch.children.pop()!
      this.#writeBranch(level)
      branch.children.push(last)
      branch.bytes = branchBytesOf(last)
    }
    branch.children.push(child)
    branch.bytes += branchBytesOf(child)
  }

  #writeBranch(level: number): void {
    const children = this.#branches[level]!.children.splice(0)
    for (const [i, { page, key }] of children.entries())
      this.#branchPage.add(page >>> 0, Math.floor(page / 2 ** 32), i === 0 ? NO_KEY : key, 0)
    this.#counts.branches++
    const page = this.#branchPage.writeTo(this.#output, Kind.branch)
    this.#addChild(level + 1, { key: children[0]!.key, page })
  }

  /** Writes the open pages. @returns the table's record */
  finish(): Buffer {
    const record = Buffer.alloc(TABLE_BYTES)
    if (this.leaf.count === 0) return record.fill(0xff, 40)
    this.#writeLeaf()
    // Only the level above the root has a single child.
    let level = 0
    while (this.#branches[level]!.children.length > 1) this.#writeBranch(level++)
    const { branches, leaves, overflowPages, rows } = this.#counts
    const root = this.#branches[level]!.children[0]!.page
    record.writeUInt16LE(level + 1, 6)
    record.set(encodeNumbers([branches, leaves, overflowPages, rows, root]), 8)
    return record
  }
}

/** Its methods throw what `writeAt` throws. The file is valid once `finish` has returned. */
export class DataFileBuilder {
  readonly #writeAt: WriteAt
  readonly #output: Output
  /** By bucket index. */
  readonly #tables: readonly TableBuilder[]
  readonly #digests = emptyDigests()
  /**
   * The checksum of the row that was added last, computed from its page. A caller whose rows already have checksums must
   * compare them with it, or the file would certify whatever happened to a row on its way here.
   */
  lastChecksum = 0

  constructor(writeAt: WriteAt) {
    this.#writeAt = writeAt
    this.#output = new Output(writeAt)
    this.#tables = bucketNames.map(() => new TableBuilder(this.#output))
  }

  /** Appends a row to a bucket. @returns false, having added nothing, unless its key is above all others there */
  add(bucket: Bucket, key: Uint8Array, value: Uint8Array): boolean {
    const index = bucketIndex[bucket]
    const table = this.#tables[index]!
    if (!table.leaf.endsBelow(key)) return false
    const length = value.length + CHECKSUM_BYTES
    if (NODE_HEADER_BYTES + key.length + length > NODE_BYTES_MAX) {
      const valueAt = table.addLong(key, length)
      const end = valueAt + value.length
      const { bytes, view } = this.#output
      bytes.set(value, valueAt)
      this.#seal(index, view, end, checksumOf(index, table.leaf.lastKey(), view, valueAt, end))
    } else {
      const valueAt = table.add(key, length)
      const end = valueAt + value.length
      const { bytes, view } = table.leaf
      bytes.set(value, valueAt)
      this.#seal(index, view, end, checksumAt(index, view, valueAt - key.length, end))
    }
    return true
  }

  /** Writes the checksum of a row after its value, which ends at `view[end]`. */
  #seal(bucket: number, view: DataView, end: number, checksum: number): void {
    view.setUint32(end, checksum, true)
    this.#digests[bucket]!.add(checksum)
    this.lastChecksum = checksum
  }

  finish(): void {
    const rows = bucketNames.map((bucket, index) => ({
      key: tableKey(bucket, true),
      value: this.#tables[index]!.finish(),
      flags: Flag.table as number,
    }))
    rows.push({ key: DIGESTS_KEY, value: encodeDigests(this.#digests), flags: 0 })
    const main = new TableBuilder(this.#output)
    for (const { key, value, flags } of rows.toSorted((a, b) => a.key.compare(b.key)))
      main.leaf.bytes.set(value, main.add(key, value.length, flags))
    const tables = { mainTable: main.finish(), freeTable: new TableBuilder(this.#output).finish() }
    const head = { ...tables, lastPage: this.#output.nextPage - 1, transaction: BUILT_TRANSACTION }
    this.#output.flush()
    for (let page = 0; page < META_PAGES; page++) this.#writeAt(encodeMetaPage(page, head), page * PAGE_BYTES)
  }
}

/** Returns the content of a data file without rows. */
export function emptyDataFile(): Uint8Array {
  let file = Buffer.alloc(0)
  new DataFileBuilder((bytes, position) => {
    file = Buffer.concat([file], Math.max(file.length, position + bytes.length))
    file.set(bytes, position)
  }).finish()
  return file
}

/** Adds the rows, and starts a sync of `output` whenever one is due. */
export type Fill = (builder: DataFileBuilder, output: BulkFile) => Promise<void>

/**
 * Creates a data file and makes its content durable.
 *
 * @param worker for a thread that may block. `wait` wraps the waits for the disk that follow `fill`
 * @throws a file system error, with the code `ENOSPC` before the disk is full
 */
export async function buildDataFile(
  disk: Disk,
  path: string,
  fill: Fill,
  worker?: { wait(this: void, io: Promise<void>): Promise<void> },
): Promise<void> {
  const mayBlock = worker !== undefined
  const wait = worker?.wait ?? ((io) => io)
  const file = mayBlock
    ? disk.open(path, 'create', FILE_MODE)
    : await disk.openAsync(path, 'create', FILE_MODE)
  const output = new BulkFile(file, { mayBlock })
  try {
    const builder = new DataFileBuilder((bytes, position) => {
      if (disk.space(dirname(path)).freeBytes >= output.unwrittenBytes + bytes.length + SPARE_BYTES)
        return output.writeAt(bytes, position)
      const message = `ENOSPC: no space left on device for ${path}; a copy of the database needs room beside the original`
      throw Object.assign(new Error(message), { code: 'ENOSPC' })
    })
    await fill(builder, output)
    builder.finish()
    await wait(output.sync())
  } finally {
    await wait(output.close())
  }
}
