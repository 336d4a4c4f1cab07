import type { Row, RowCursor } from '../backend.ts'
import { bucketNames } from '../buckets.ts'
import { CHUNK_BYTES, ChunkWriter } from '../chunk-writer.ts'
import { allowsLongKeys } from '../long-keys.ts'
import { readerOf } from '../reading.ts'
import type { StoreReader } from '../row-store.ts'
import { withoutUnfinished } from '../unfinished-change.ts'
import { BUCKET, PAGE_BYTES, writeMetaPage } from './format.ts'
import { PageTree } from './page-tree.ts'
import { PageCounter, PageEncoder, type PageWriter } from './page-writer.ts'

/**
 * The contents of the meta pages. They come first in the file, so streaming it takes a measuring pass before the
 * encoding pass.
 */
export interface BboltLayout {
  readonly rootPage: number
  readonly pageCount: number
}

export function sizeOf(layout: BboltLayout): number {
  return layout.pageCount * PAGE_BYTES
}

/** The transaction id of the first meta page. That of the second is one lower. */
const TRANSACTION = 2n
const SLICE_ROWS_MAX = 2000

/**
 * Writes the tree of each bucket, then the root bucket. Yields every `SLICE_ROWS_MAX` rows, and whenever `isHeld`
 * returns true.
 *
 * @returns the root page
 */
function* writeTrees(view: StoreReader, pages: PageWriter, isHeld: () => boolean): Generator<void, number> {
  const reader = readerOf(withoutUnfinished(view))
  const root = new PageTree(pages)
  for (const bucket of bucketNames) {
    const tree = new PageTree(pages)
    const rows = allowsLongKeys(bucket) ? cursorOver(reader.range(bucket)) : reader.allRows(bucket)
    try {
      while (addRows(tree, rows, isHeld)) yield
    } finally {
      rows.close()
    }
    root.add(BUCKET, Buffer.from(bucket), tree.finishBucket())
  }
  return root.finish()
}

function cursorOver(rows: readonly Row[]): RowCursor {
  const remaining = rows.values()
  const cursor = {
    bytes: Buffer.alloc(0),
    keyAt: 0,
    valueAt: 0,
    end: 0,
    next(): boolean {
      const { done, value: row } = remaining.next()
      if (done === true) return false
      cursor.bytes = Buffer.concat(row)
      cursor.valueAt = row[0].length
      cursor.end = cursor.bytes.length
      return true
    },
    close: () => undefined,
  }
  return cursor
}

/** @returns false once the cursor is exhausted */
function addRows(tree: PageTree, rows: RowCursor, isHeld: () => boolean): boolean {
  for (let count = 0; count < SLICE_ROWS_MAX && !isHeld(); count++) {
    if (!rows.next()) return false
    tree.addRow(rows)
  }
  return true
}

/** Computes the layout of a bbolt file with the rows of `view`. Yields every few thousand rows. */
export function* measureBbolt(view: StoreReader): Generator<void, BboltLayout> {
  const pages = new PageCounter()
  const rootPage = yield* writeTrees(view.outline?.() ?? view, pages, () => false)
  return { rootPage, pageCount: pages.nextPage }
}

/**
 * Encodes a bbolt file as chunks that the caller owns.
 *
 * @param layout the result of `measureBbolt` for the same rows
 * @param spare a pool of consumed chunks to reuse
 */
export function* encodeBbolt(
  reader: StoreReader,
  layout: BboltLayout,
  spare: ArrayBuffer[] = [],
): Generator<Uint8Array> {
  const chunks = new ChunkWriter(CHUNK_BYTES.bbolt, spare)
  const pages = new PageEncoder(chunks)
  const meta = Buffer.alloc(PAGE_BYTES)
  for (const page of [0, 1]) {
    writeMetaPage(meta, page, { ...layout, pageBytes: PAGE_BYTES, transaction: TRANSACTION - BigInt(page) })
    chunks.append(meta)
  }
  const trees = writeTrees(reader, pages, () => chunks.full.length > 0)
  for (;;) {
    const { done, value: rootPage } = trees.next()
    if (done === true) {
      if (rootPage !== layout.rootPage || pages.nextPage !== layout.pageCount) {
        throw new Error('the rows changed between measuring and writing them')
      }
      chunks.end()
    }
    yield* chunks.full.splice(0)
    if (done === true) return
  }
}
