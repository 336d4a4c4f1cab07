import type { RowCursor } from '../backend.ts'
import { BRANCH, LEAF, PAGE_BYTES, bucketHeader } from './format.ts'
import { OpenPage } from './open-page.ts'
import type { PageWriter } from './page-writer.ts'

/** A bucket up to this length is stored inline in its parent's value. */
const INLINE_BYTES_MAX = PAGE_BYTES / 4
const CHILDREN_MIN = 2
const EMPTY = new Uint8Array(0)

/**
 * Bulk-loads a B+tree from rows in key order, holding one page per level in memory. A full page is written, and its
 * number and first key are added to the level above, so children precede their parents in the file.
 */
export class PageTree {
  readonly #pages: PageWriter
  readonly #leaf = new OpenPage(LEAF)
  /** The open branches, lowest level first. */
  readonly #branches: OpenPage[] = []

  constructor(pages: PageWriter) {
    this.#pages = pages
  }

  add(flags: number, key: Uint8Array, value: Uint8Array): void {
    this.#makeRoom(key.length + value.length)
    this.#leaf.add(flags, key, value)
  }

  /** Adds the cursor's current row, with one copy at most. */
  addRow({ bytes, keyAt, valueAt, end }: RowCursor): void {
    this.#makeRoom(end - keyAt)
    this.#leaf.reserve(0, valueAt - keyAt, end - valueAt)
    if (this.#pages.needsContent) this.#leaf.fill(bytes.subarray(keyAt, end))
  }

  #makeRoom(rowBytes: number): void {
    // As in bbolt's own files, a leaf holds at least two rows. Large rows then waste less padding.
    if (this.#leaf.count >= 2 && this.#leaf.growsWith(rowBytes)) this.#flush(this.#leaf, 0)
  }

  /** Writes the open pages. @returns the bucket's value in the root bucket */
  finishBucket(): Buffer {
    const isInline = this.#branches.length === 0 && this.#leaf.byteLength <= INLINE_BYTES_MAX
    return isInline ? Buffer.concat([bucketHeader(0), this.#leaf.encode(0)]) : bucketHeader(this.finish())
  }

  /** Writes the open pages. @returns the root page */
  finish(): number {
    if (this.#branches.length === 0) return this.#pages.write(this.#leaf)
    this.#flush(this.#leaf, 0)
    // Flushing may split the top branch and add a level, so the length is re-read in each iteration.
    let level = 0
    for (; level < this.#branches.length - 1; level++) this.#flush(this.#branches[level]!, level + 1)
    return this.#pages.write(this.#branches[level]!)
  }

  /** Writes a page and adds it to the level above. */
  #flush(page: OpenPage, level: number): void {
    const key = page.firstKey()
    this.#addChild(level, this.#pages.write(page), key)
    page.clear()
  }

  #addChild(level: number, page: number, key: Uint8Array): void {
    const branch = (this.#branches[level] ??= new OpenPage(BRANCH))
    if (branch.count > CHILDREN_MIN && branch.growsWith(key.length)) {
      const last = branch.takeLast()
      this.#flush(branch, level + 1)
      branch.add(last.page, last.key, EMPTY)
    }
    branch.add(page, key, EMPTY)
  }
}
