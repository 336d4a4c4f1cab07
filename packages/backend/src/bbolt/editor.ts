import type { DiskFile } from '@etcd-ts/platform'
import type { Row, RowEditor } from '../backend.ts'
import type { Bucket } from '../buckets.ts'
import { BRANCH, BUCKET, LEAF, PAGE_BYTES, bucketHeader, pagesFor, writeMetaPage } from './format.ts'
import { OpenPage } from './open-page.ts'
import { type BboltBucket, BboltReader, type Page, childOf, keyOf, rowsOf } from './reader.ts'

const EMPTY = new Uint8Array(0)

/**
 * Edits a few rows of a bbolt file with copy-on-write, as bbolt does: new pages are appended, and then a new meta
 * page commits them atomically.
 *
 * An edited bucket is loaded into memory and rewritten as a single leaf, so it must be small. Only `append` preserves
 * the tree of a large bucket.
 */
export class BboltEditor implements RowEditor {
  readonly #file: DiskFile
  readonly #reader: BboltReader
  readonly #buckets: readonly BboltBucket[]
  /** The rows of each loaded bucket, by key in Latin-1. */
  readonly #rows = new Map<string, Map<string, Row>>()
  readonly #paths = new Map<string, readonly Page[]>()
  #appended: { readonly bucket: Bucket; readonly row: Row } | undefined
  #nextPage: number

  /** @throws BackendError `foreignFile`, `corruptFile` */
  constructor(file: DiskFile) {
    this.#file = file
    this.#reader = new BboltReader(file)
    this.#buckets = [...this.#reader.buckets()]
    this.#nextPage = this.#reader.meta.pageCount
  }

  /** Only 4 KiB pages are supported. bbolt uses the memory page size of the machine that created the file. */
  static canEdit(file: DiskFile): boolean {
    return new BboltReader(file).meta.pageBytes === PAGE_BYTES
  }

  get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    return this.#rowsOf(bucket).get(nameOf(key))?.[1]
  }

  range(bucket: Bucket): Row[] {
    return sorted(this.#rowsOf(bucket))
  }

  put(bucket: Bucket, key: Uint8Array, value: Uint8Array): void {
    this.#rowsOf(bucket).set(nameOf(key), [key, value])
  }

  delete(bucket: Bucket, key: Uint8Array): void {
    this.#rowsOf(bucket).delete(nameOf(key))
  }

  lastKey(bucket: Bucket): Uint8Array | undefined {
    const leaf = this.#pathTo(bucket).at(-1)
    if (leaf === undefined) return this.range(bucket).at(-1)?.[0]
    return leaf.count === 0 ? undefined : keyOf(leaf, leaf.count - 1)
  }

  /** Adds a row after the last one of a bucket of any size. May be called once. */
  append(bucket: Bucket, key: Uint8Array, value: Uint8Array): void {
    if (this.#pathTo(bucket).length === 0) this.put(bucket, key, value)
    else this.#appended = { bucket, row: [key, value] }
  }

  /** Makes the changes durable. The editor must not be used afterwards. */
  async commit(): Promise<void> {
    const file = this.#file
    const { pageCount, transaction: last } = this.#reader.meta
    // Drop any trailer after the last page, such as a snapshot's SHA-256.
    file.truncate(pageCount * PAGE_BYTES)
    const values = new Map(this.#buckets.map(({ name, value }) => [name, value]))
    for (const [bucket, rows] of this.#rows) values.set(bucket, this.#writeRows(sorted(rows)))
    if (this.#appended !== undefined) {
      const { bucket, row } = this.#appended
      values.set(bucket, this.#writePath(this.#pathTo(bucket), row))
    }
    const root = new OpenPage(LEAF)
    for (const [name, value] of [...values].sort(([a], [b]) => (a < b ? -1 : 1))) {
      root.add(BUCKET, Buffer.from(name, 'latin1'), value)
    }
    const rootPage = this.#write(root)
    file.truncate(this.#nextPage * PAGE_BYTES)
    await file.datasync()
    const transaction = last + 1n
    const slot = Number(transaction % 2n)
    const page = Buffer.alloc(PAGE_BYTES)
    writeMetaPage(page, slot, {
      pageBytes: PAGE_BYTES,
      rootPage,
      pageCount: this.#nextPage,
      transaction,
    })
    file.writeAt(page, slot * PAGE_BYTES)
    await file.datasync()
  }

  #rowsOf(bucket: string): Map<string, Row> {
    const known = this.#rows.get(bucket)
    if (known !== undefined) return known
    const rows = new Map<string, Row>()
    const found = this.#buckets.find(({ name }) => name === bucket)
    for (const { key, value } of found === undefined ? [] : this.#reader.rows(found)) {
      rows.set(nameOf(key), [new Uint8Array(key), new Uint8Array(value)])
    }
    this.#rows.set(bucket, rows)
    return rows
  }

  #pathTo(bucket: string): readonly Page[] {
    let path = this.#paths.get(bucket)
    if (path === undefined) {
      const found = this.#buckets.find(({ name }) => name === bucket)
      path = found === undefined ? [] : this.#reader.lastPages(found)
      this.#paths.set(bucket, path)
    }
    return path
  }

  /** Writes a bucket as a single leaf. @returns the bucket's value in the root bucket */
  #writeRows(rows: readonly Row[]): Buffer {
    const leaf = new OpenPage(LEAF)
    for (const [key, value] of rows) leaf.add(0, key, value)
    return bucketHeader(this.#write(leaf))
  }

  /**
   * Copies the path from the root to the last leaf, adding one row to the leaf. @returns the bucket's value in the
   * root bucket
   */
  #writePath(path: readonly Page[], [key, value]: Row): Buffer {
    let child = 0
    for (const page of path.toReversed()) {
      const copy = new OpenPage(page.isLeaf ? LEAF : BRANCH)
      if (page.isLeaf) {
        for (const row of rowsOf(page)) copy.add(0, row.key, row.value)
        copy.add(0, key, value)
      } else {
        const last = page.count - 1
        for (let i = 0; i <= last; i++) copy.add(i === last ? child : childOf(page, i), keyOf(page, i), EMPTY)
      }
      child = this.#write(copy)
    }
    return bucketHeader(child)
  }

  /** @returns the page number */
  #write(page: OpenPage): number {
    const number = this.#nextPage
    this.#file.writeAt(page.encode(number), number * PAGE_BYTES)
    this.#nextPage += pagesFor(page.byteLength)
    return number
  }
}

function nameOf(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1')
}

function sorted(rows: ReadonlyMap<string, Row>): Row[] {
  return [...rows].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, row]) => row)
}
