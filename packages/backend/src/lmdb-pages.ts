/**
 * Verifies the pages of a data file without using LMDB, which trusts them and would crash on an inconsistent one.
 * Pages have no checksums, so corruption inside a value is not detected. All numbers are little-endian.
 *
 *     page     header, node offsets (2 bytes each, relative to the end of the header), free space, nodes
 *     header   page number (8), transaction (8), unused (2), kind (2), end of the offsets (2), start of the nodes (2)
 *     branch   a node is: child (6), length of the key (2), key
 *     leaf     a node is: length of the value (4), flags (2), length of the key (2), key, value
 *     value    with flag 1: its first page (8), transaction (8), number of pages (8); with flag 2: a table
 *     table    ends with its root page (at 40), all ones if it is empty
 */
// oxlint-disable-next-line no-restricted-imports -- LMDB does its own I/O, which bypasses `Disk`
import { closeSync, fstatSync, openSync, readSync } from 'node:fs'
import { BackendError } from './error.ts'
import { compareBytes } from './key-order.ts'

export const HEADER_BYTES = 24
export const NODE_HEADER_BYTES = 8
export const TABLE_BYTES = 48
export const ROOT_AT = 40
export const NO_PAGE = 0xffff_ffff_ffff_ffffn
const DEPTH_MAX = 32

export const Kind = { branch: 1, leaf: 2, long: 4 } as const
export const KINDS = 7
export const Flag = { long: 1, table: 2 } as const

/** Offsets in a meta page. */
const PAGE_SIZE_AT = 48
const FREE_TABLE_AT = 48
export const MAIN_TABLE_AT = 96
const TRANSACTION_AT = 152
const HEAD_BYTES = 160

/** Reads the start of the newer of the two meta pages. */
export function newestHead(file: number): { readonly head: Buffer; readonly pageSize: number } {
  const first = readPart(file, 0, HEAD_BYTES)
  const pageSize = first.readUInt32LE(PAGE_SIZE_AT)
  const second = readPart(file, pageSize, HEAD_BYTES)
  const isSecondNewer = second.readBigUInt64LE(TRANSACTION_AT) > first.readBigUInt64LE(TRANSACTION_AT)
  return { head: isSecondNewer ? second : first, pageSize }
}

function readPart(file: number, position: number, length: number): Buffer {
  const bytes = Buffer.alloc(length)
  readSync(file, bytes, 0, length, position)
  return bytes
}

/**
 * Verifies every reachable page of a file that has passed `checkDataFile`.
 *
 * @throws BackendError `corruptFile`, naming the page and its offset
 */
export function checkPages(path: string): void {
  const file = openSync(path, 'r')
  try {
    if (fstatSync(file).size > 0) new PageCheck(file, path).run()
  } finally {
    closeSync(file)
  }
}

class PageCheck {
  readonly #file: number
  readonly #path: string
  readonly #head: Buffer
  readonly #pageSize: number
  readonly #pageCount: number
  /** A bitmap of the pages visited. */
  readonly #visited: Uint8Array

  constructor(file: number, path: string) {
    this.#file = file
    this.#path = path
    const { head, pageSize } = newestHead(file)
    this.#head = head
    this.#pageSize = pageSize
    this.#pageCount = Math.floor(fstatSync(file).size / this.#pageSize)
    this.#visited = new Uint8Array(Math.ceil(this.#pageCount / 8))
  }

  run(): void {
    this.#checkTable(this.#head.subarray(FREE_TABLE_AT, FREE_TABLE_AT + TABLE_BYTES), false)
    this.#checkTable(this.#head.subarray(MAIN_TABLE_AT, MAIN_TABLE_AT + TABLE_BYTES), false)
  }

  /** @param isSorted whether the keys must be in byte order, as they are in the table of a bucket */
  #checkTable(table: Buffer, isSorted: boolean): void {
    const root = table.readBigUInt64LE(ROOT_AT)
    if (root !== NO_PAGE) this.#checkTree(Number(root), isSorted, 0)
  }

  #checkTree(number: number, isSorted: boolean, depth: number): void {
    if (depth === DEPTH_MAX) throw this.#corrupt(number, `is ${DEPTH_MAX} levels deep`)
    const page = this.#take(number, 1)
    const kind = page.readUInt16LE(18) & KINDS
    if (kind !== Kind.branch && kind !== Kind.leaf) throw this.#corrupt(number, `is of kind ${kind}`)
    const offsetsEnd = page.readUInt16LE(20)
    const nodesStart = page.readUInt16LE(22)
    if (offsetsEnd > nodesStart || nodesStart > this.#pageSize - HEADER_BYTES)
      throw this.#corrupt(number, 'has no room for its nodes')
    let before: Buffer | undefined
    for (let at = HEADER_BYTES; at < HEADER_BYTES + offsetsEnd; at += 2) {
      const node = HEADER_BYTES + page.readUInt16LE(at)
      const keyAt = node + NODE_HEADER_BYTES
      if (node < HEADER_BYTES + nodesStart || keyAt > page.length)
        throw this.#corrupt(number, 'has a node outside of it')
      const valueAt = keyAt + page.readUInt16LE(node + 6)
      if (valueAt > page.length) throw this.#corrupt(number, 'has a key that is cut off')
      const key = page.subarray(keyAt, valueAt)
      // The first key of a branch is empty: it covers everything below the second key.
      const isCompared = isSorted && before !== undefined && !(kind === Kind.branch && before.length === 0)
      if (isCompared && compareBytes(before!, 0, before!.length, key, 0, key.length) >= 0)
        throw this.#corrupt(number, 'has keys that do not ascend')
      before = key
      if (kind === Kind.branch) this.#checkTree(page.readUIntLE(node, 6), isSorted, depth + 1)
      else this.#checkValue(number, page, node, valueAt)
    }
  }

  #checkValue(number: number, page: Buffer, node: number, valueAt: number): void {
    const length = page.readUInt32LE(node)
    const flags = page.readUInt16LE(node + 4)
    const isLong = (flags & Flag.long) !== 0
    if (valueAt + (isLong ? HEADER_BYTES : length) > page.length)
      throw this.#corrupt(number, 'has a value that is cut off')
    if (isLong) {
      const first = Number(page.readBigUInt64LE(valueAt))
      const pages = Math.ceil((HEADER_BYTES + length) / this.#pageSize)
      if ((this.#take(first, pages).readUInt16LE(18) & KINDS) !== Kind.long)
        throw this.#corrupt(first, 'does not hold the value that it should')
    } else if ((flags & Flag.table) !== 0) {
      if (length !== TABLE_BYTES) throw this.#corrupt(number, 'has a table of the wrong size')
      this.#checkTable(page.subarray(valueAt, valueAt + length), true)
    }
  }

  /** Marks a run of `pages` pages as visited and reads the first. No page may be reached twice. */
  #take(number: number, pages: number): Buffer {
    if (!(number > 1 && number + pages <= this.#pageCount))
      throw this.#corrupt(number, `is not among the ${this.#pageCount} pages of the file`)
    for (let each = number; each < number + pages; each++) {
      const bit = 1 << (each & 7)
      if ((this.#visited[each >>> 3]! & bit) !== 0) throw this.#corrupt(each, 'is used twice')
      this.#visited[each >>> 3]! |= bit
    }
    const page = readPart(this.#file, number * this.#pageSize, this.#pageSize)
    if (page.readBigUInt64LE(0) !== BigInt(number))
      throw this.#corrupt(number, 'has the number of another page')
    return page
  }

  #corrupt(number: number, what: string): BackendError {
    const place = `page ${number}, at offset ${number * this.#pageSize},`
    return new BackendError('corruptFile', `${this.#path} is corrupt: ${place} ${what}`)
  }
}
