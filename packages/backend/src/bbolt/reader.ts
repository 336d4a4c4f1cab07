import { endLoan } from '@etcd-ts/platform'
import { BackendError } from '../error.ts'
import { compareBytes } from '../key-order.ts'
import {
  type BboltSource,
  BRANCH,
  BUCKET,
  BUCKET_HEADER_BYTES,
  ELEMENT_BYTES,
  FIRST_PAGE,
  LEAF,
  type Meta,
  PAGE_BYTES_MAX,
  PAGE_BYTES_MIN,
  PAGE_HEADER_BYTES,
  readMetaPage,
  readPageNumber,
} from './format.ts'

/** The key and value are views that are valid until the next row is read. */
export interface BboltRow {
  readonly key: Uint8Array
  readonly value: Uint8Array
}

export interface BboltBucket {
  readonly name: string
  readonly value: Uint8Array
}

const KEY_BYTES_MAX = 32_768
/** The limit for a page with its overflow pages. Two of the largest rows that a member accepts need far less. */
const PAGE_RUN_BYTES_MAX = 1024 * 1024 * 1024
/** No disk could hold a deeper tree, even with only two children per branch. */
const DEPTH_MAX = 64

/** A page on the way from the root to the current leaf. */
interface Step {
  readonly page: Page
  next: number
  /** The keys of this page must be within `[from, to)`. */
  readonly from: Uint8Array | undefined
  readonly to: Uint8Array | undefined
}

/** A validated branch or leaf: its elements are in bounds and its keys ascend. */
export interface Page {
  readonly number: number
  readonly isLeaf: boolean
  readonly count: number
  readonly bytes: Buffer
}

/**
 * Reads a bbolt file in key order, holding one page per level in memory.
 *
 * The file is untrusted, so every number in it is validated before use. No page is read twice, which keeps the
 * running time linear in the file size whatever its content.
 */
export class BboltReader {
  readonly #source: BboltSource
  readonly #meta: Meta
  /** A bitmap of the pages visited. */
  readonly #visited: Uint8Array

  /** @throws BackendError `foreignFile`, `corruptFile` */
  constructor(source: BboltSource) {
    this.#source = source
    this.#meta = this.#readMeta()
    this.#visited = new Uint8Array(Math.ceil(this.#meta.pageCount / 8))
  }

  get meta(): Meta {
    return this.#meta
  }

  /** The size up to the high-water mark. */
  get sizeBytes(): number {
    return this.#meta.pageCount * this.#meta.pageBytes
  }

  /** Yields the buckets in name order. The caller owns their values. @throws BackendError `corruptFile` */
  *buckets(): Generator<BboltBucket> {
    for (const { key, value } of this.#walk(this.#meta.rootPage, BUCKET)) {
      yield { name: Buffer.from(key).toString('latin1'), value: new Uint8Array(value) }
    }
  }

  /** Returns the rows of a bucket. @throws BackendError `corruptFile` */
  *rows(bucket: BboltBucket): Generator<BboltRow> {
    const { value, name } = bucket
    if (value.length < BUCKET_HEADER_BYTES) throw this.#corrupt(`the bucket ${name} has no root`)
    const bytes = Buffer.from(value.buffer, value.byteOffset, value.length)
    const root = readPageNumber(bytes, 0)
    if (root !== 0) {
      yield* this.#walk(root, 0)
      return
    }
    const page = this.#check(0, bytes.subarray(BUCKET_HEADER_BYTES), 0)
    if (!page.isLeaf) throw this.#corrupt(`the page inside the bucket ${name} is not a leaf`)
    yield* rowsOf(page)
  }

  /** Returns the path from a bucket's root to its last leaf. It is empty for an inline bucket. */
  lastPages({ value }: BboltBucket): Page[] {
    const pages: Page[] = []
    let number = readPageNumber(Buffer.from(value.buffer, value.byteOffset, value.length), 0)
    while (number !== 0) {
      if (pages.length === DEPTH_MAX) throw this.#corrupt(`page ${number} is ${DEPTH_MAX} levels deep`)
      const page = this.#read(number, 0, [], 0)
      pages.push(page)
      number = page.isLeaf ? 0 : childOf(page, page.count - 1)
    }
    return pages
  }

  *#walk(root: number, flags: number): Generator<BboltRow> {
    // One buffer per level, reused for each page of that level.
    const buffers: Buffer[] = []
    const rootPage = this.#read(root, flags, buffers, 0)
    const path: Step[] = [{ page: rootPage, next: 0, from: undefined, to: undefined }]
    for (let step = path[0]; step !== undefined; step = path.at(-1)) {
      const { page } = step
      if (page.count === 0 && path.length > 1) throw this.#corrupt(`page ${page.number} is empty`)
      if (page.isLeaf) {
        this.#checkBounds(step)
        yield* rowsOf(page)
        path.pop()
      } else if (step.next === page.count) {
        path.pop()
      } else {
        if (step.next === 0) this.#checkBounds(step)
        path.push(this.#descend(step, flags, buffers, path.length))
      }
    }
  }

  #descend(step: Step, flags: number, buffers: Buffer[], depth: number): Step {
    const { page } = step
    if (depth === DEPTH_MAX) throw this.#corrupt(`page ${page.number} is ${DEPTH_MAX} levels deep`)
    const i = step.next++
    const child = childOf(page, i)
    const to = step.next < page.count ? keyOf(page, step.next) : step.to
    return { page: this.#read(child, flags, buffers, depth), next: 0, from: keyOf(page, i), to }
  }

  #checkBounds({ page, from, to }: Step): void {
    if (page.count === 0) return
    const first = keyOf(page, 0)
    const last = keyOf(page, page.count - 1)
    if ((from !== undefined && compare(first, from) < 0) || (to !== undefined && compare(last, to) >= 0)) {
      throw this.#corrupt(`the keys of page ${page.number} do not fit those of the page above it`)
    }
  }

  /** @param flags the flags that each element of a leaf must have */
  #read(number: number, flags: number, buffers: Buffer[], depth: number): Page {
    const { pageBytes, pageCount } = this.#meta
    if (!(number >= FIRST_PAGE && number < pageCount)) throw this.#corrupt(`there is no page ${number}`)
    const first = this.#readPages(number, 1, buffers, depth)
    if (readPageNumber(first, 0) !== number)
      throw this.#corrupt(`page ${number} has the number of another page`)
    const pages = first.readUInt32LE(12) + 1
    if (number + pages > pageCount || pages * pageBytes > PAGE_RUN_BYTES_MAX) {
      throw this.#corrupt(`page ${number} is continued beyond the end`)
    }
    for (let page = number; page < number + pages; page++) {
      const bit = 1 << (page & 7)
      if ((this.#visited[page >>> 3]! & bit) !== 0) throw this.#corrupt(`page ${page} is used twice`)
      this.#visited[page >>> 3]! |= bit
    }
    return this.#check(number, pages === 1 ? first : this.#readPages(number, pages, buffers, depth), flags)
  }

  #readPages(number: number, pages: number, buffers: Buffer[], depth: number): Buffer {
    const { pageBytes } = this.#meta
    const length = pages * pageBytes
    let buffer = buffers[depth]
    if (buffer !== undefined) endLoan(buffer)
    if (buffer === undefined || buffer.length < length) buffer = Buffer.allocUnsafeSlow(length)
    buffers[depth] = buffer
    const bytes = buffer.subarray(0, length)
    if (this.#source.readAt(bytes, number * pageBytes) < bytes.length) {
      throw this.#corrupt(`page ${number} is cut off`)
    }
    return bytes
  }

  /** Checks that the elements are in bounds and do not overlap, and that their keys ascend. */
  #check(number: number, bytes: Buffer, flags: number): Page {
    if (bytes.length < PAGE_HEADER_BYTES) throw this.#corrupt(`page ${number} has no header`)
    const kind = bytes.readUInt16LE(8)
    const count = bytes.readUInt16LE(10)
    const isLeaf = kind === LEAF
    if (!isLeaf && kind !== BRANCH) throw this.#corrupt(`page ${number} is of kind ${kind}`)
    let free = PAGE_HEADER_BYTES + count * ELEMENT_BYTES
    if (free > bytes.length) throw this.#corrupt(`page ${number} has no room for ${count} elements`)
    if (count === 0 && !isLeaf) throw this.#corrupt(`the branch on page ${number} has no children`)
    let lastAt = 0
    let lastLength = 0
    for (let i = 0, at = PAGE_HEADER_BYTES; i < count; i++, at += ELEMENT_BYTES) {
      if (isLeaf && bytes.readUInt32LE(at) !== flags) {
        throw this.#corrupt(`element ${i} of page ${number} is of kind ${bytes.readUInt32LE(at)}`)
      }
      const keyAt = at + bytes.readUInt32LE(isLeaf ? at + 4 : at)
      const keyLength = bytes.readUInt32LE(isLeaf ? at + 8 : at + 4)
      const end = keyAt + keyLength + (isLeaf ? bytes.readUInt32LE(at + 12) : 0)
      if (keyAt < free || end > bytes.length) {
        throw this.#corrupt(`element ${i} of page ${number} is outside of it`)
      }
      if (keyLength === 0 || keyLength > KEY_BYTES_MAX) {
        throw this.#corrupt(`element ${i} of page ${number} has a key of ${keyLength} bytes`)
      }
      if (i > 0 && compareBytes(bytes, lastAt, lastLength, bytes, keyAt, keyLength) >= 0) {
        throw this.#corrupt(`the keys of page ${number} do not ascend`)
      }
      free = end
      lastAt = keyAt
      lastLength = keyLength
    }
    return { number, isLeaf, count, bytes }
  }

  #readMeta(): Meta {
    const first = this.#metaAt(0)
    let metas: Meta[] = []
    if (typeof first === 'string') {
      // Without the first meta page the page size is unknown, so try each possible offset of the second.
      for (let pageBytes = PAGE_BYTES_MIN; pageBytes <= PAGE_BYTES_MAX; pageBytes *= 2) {
        const second = this.#metaAt(pageBytes)
        if (typeof second !== 'string' && second.pageBytes === pageBytes) metas = [second]
      }
      if (metas.length === 0) {
        if (first === 'not of a bbolt file')
          throw new BackendError('foreignFile', `${this.#source.path} is not a bbolt file`)
        throw this.#corrupt(`its first page is ${first}`)
      }
    } else {
      const second = this.#metaAt(first.pageBytes)
      metas = typeof second === 'string' || second.pageBytes !== first.pageBytes ? [first] : [first, second]
    }
    const newest = metas.reduce((a, b) => (b.transaction > a.transaction ? b : a))
    const { pageBytes, pageCount } = newest
    const isPageSize =
      pageBytes >= PAGE_BYTES_MIN && pageBytes <= PAGE_BYTES_MAX && (pageBytes & (pageBytes - 1)) === 0
    if (!isPageSize) throw this.#corrupt(`its pages have ${pageBytes} bytes`)
    if (pageCount * pageBytes > this.#source.size()) {
      throw this.#corrupt(`${this.#source.size()} bytes are less than its ${pageCount} pages`)
    }
    return newest
  }

  #metaAt(position: number): Meta | string {
    const bytes = Buffer.alloc(PAGE_HEADER_BYTES * 5)
    return readMetaPage(bytes.subarray(0, this.#source.readAt(bytes, position)))
  }

  #corrupt(reason: string): BackendError {
    return new BackendError('corruptFile', `${this.#source.path} is corrupt: ${reason}`)
  }
}

export function* rowsOf({ bytes, count }: Page): Generator<BboltRow> {
  for (let i = 0, at = PAGE_HEADER_BYTES; i < count; i++, at += ELEMENT_BYTES) {
    const keyAt = at + bytes.readUInt32LE(at + 4)
    const valueAt = keyAt + bytes.readUInt32LE(at + 8)
    const end = valueAt + bytes.readUInt32LE(at + 12)
    yield { key: bytes.subarray(keyAt, valueAt), value: bytes.subarray(valueAt, end) }
  }
}

export function childOf({ bytes }: Page, i: number): number {
  return readPageNumber(bytes, PAGE_HEADER_BYTES + i * ELEMENT_BYTES + 8)
}

export function keyOf({ bytes, isLeaf }: Page, i: number): Uint8Array {
  const at = PAGE_HEADER_BYTES + i * ELEMENT_BYTES
  const keyAt = at + bytes.readUInt32LE(isLeaf ? at + 4 : at)
  return bytes.subarray(keyAt, keyAt + bytes.readUInt32LE(isLeaf ? at + 8 : at + 4))
}

function compare(a: Uint8Array, b: Uint8Array): number {
  return compareBytes(a, 0, a.length, b, 0, b.length)
}
