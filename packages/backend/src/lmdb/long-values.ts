/** Reads the values that are too long for a leaf, and have pages of their own. `lmdb/pages.ts` describes the pages. */
import {
  Flag,
  HEADER_BYTES,
  NODE_HEADER_BYTES,
  type PageFile,
  READ_PAGES_MAX,
  nodeAt,
  uint16,
  uint64,
} from './pages.ts'

/**
 * Reads the long values of one cursor. Those that follow each other in both a leaf and the file form a run, which takes
 * one system call.
 */
export class LongValues {
  readonly #pages: PageFile
  /** The part of the file's memory that is meant for runs, until a value does not fit there. */
  bytes: Uint8Array
  /** That of `bytes`. Asking a buffer for it is a call into C++. */
  memory: ArrayBufferLike
  view: DataView
  /** Where a run starts in `bytes`. The page before it is room for a key. */
  #runAt: number
  #runPage = 0
  #runBytes = 0
  /** The pages of the run before this one have been returned, and may have been overwritten. */
  #unusedPage = 0
  /** Doubles with each read until `stopReadingAhead`, so that a short scan does not pay for a long one. */
  #runBytesMax = 0

  constructor(pages: PageFile) {
    this.#pages = pages
    this.bytes = pages.memory
    this.view = pages.view
    this.memory = pages.view.buffer
    this.#runAt = pages.longValuesAt + pages.pageSize
  }

  stopReadingAhead(): void {
    this.#runBytesMax = 0
  }

  /**
   * Reads the value of a row of the leaf at `leafAt` in the file's memory, and copies the row's key in front of it.
   *
   * @param first the value's first page, from `PageFile.longValueAt`
   * @param rows the leaf's number of rows
   * @returns the offset of the value in `bytes`
   * @throws BackendError `corruptFile`
   */
  read(first: number, leafAt: number, row: number, rows: number): number {
    const pages = this.#pages
    const { memory, pageSize } = pages
    const node = nodeAt(memory, leafAt, row)
    const neededBytes = HEADER_BYTES + pages.view.getUint32(node, true)
    if (first < this.#unusedPage || (first - this.#runPage) * pageSize + neededBytes > this.#runBytes)
      this.#readRun(first, neededBytes, this.#measureRun(first, leafAt, row, rows))
    this.#unusedPage = first + Math.ceil(neededBytes / pageSize)
    const headerAt = this.#runAt + (first - this.#runPage) * pageSize
    const referenceAt = referenceOf(memory, node)
    pages.checkLong(first, referenceAt, this.view, headerAt)
    const { bytes } = this
    const valueAt = headerAt + HEADER_BYTES
    for (let from = referenceAt, to = valueAt; from > node + NODE_HEADER_BYTES;) bytes[--to] = memory[--from]!
    return valueAt
  }

  /** Returns the bytes from `first` to the end of the last value that may be read with it. */
  #measureRun(first: number, leafAt: number, row: number, rows: number): number {
    const { memory, view, pageSize } = this.#pages
    let bytes = 0
    for (; row < rows; row++) {
      const node = nodeAt(memory, leafAt, row)
      if (view.getUint16(node + 4, true) !== Flag.long) continue
      const pagesBefore = Math.ceil(bytes / pageSize)
      const end = pagesBefore * pageSize + HEADER_BYTES + view.getUint32(node, true)
      if (end > this.#runBytesMax || uint64(view, referenceOf(memory, node)) !== first + pagesBefore) break
      bytes = end
    }
    return bytes
  }

  #readRun(first: number, neededBytes: number, runBytes: number): void {
    const { pageSize } = this.#pages
    const wantedBytes = Math.max(neededBytes, runBytes)
    if (this.#runAt + wantedBytes > this.bytes.length) {
      this.bytes = Buffer.allocUnsafeSlow(pageSize + 2 * wantedBytes)
      this.memory = this.bytes.buffer
      this.view = new DataView(this.memory)
      this.#runAt = pageSize
    }
    this.#runBytes = 0
    this.#runBytes = this.#pages.readTo(this.view, this.#runAt, first, neededBytes, wantedBytes)
    this.#runPage = first
    this.#runBytesMax = Math.min(
      2 * (Math.max(this.#runBytesMax, neededBytes) + pageSize),
      READ_PAGES_MAX * pageSize,
    )
    // Each attempt to read a bad sector can take seconds.
    if (this.#runBytes < wantedBytes) this.stopReadingAhead()
  }
}

/** Returns the offset of the reference to the value of the node at `bytes[node]`. */
function referenceOf(bytes: Uint8Array, node: number): number {
  return node + NODE_HEADER_BYTES + uint16(bytes, node + 6)
}
