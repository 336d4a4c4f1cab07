import { bucketNames } from '../buckets.ts'
import type { StoreReader } from '../row-store.ts'
import { withoutUnfinished } from '../unfinished-change.ts'
import { BUCKET, PAGE_BYTES, writeMetaPage } from './format.ts'
import { PageTree } from './page-tree.ts'
import { PageCounter, PageEncoder, type PageWriter } from './page-writer.ts'

/** The facts about a bbolt file that its first bytes contain, so that they must be known before it is written. */
export interface BboltLayout {
  readonly rootPage: number
  readonly pageCount: number
}

export function sizeOf(layout: BboltLayout): number {
  return layout.pageCount * PAGE_BYTES
}

/** The transaction of the first meta. That of the second one is one lower. */
const TRANSACTION = 2n
const SLICE_ROWS_MAX = 2000

/**
 * Writes the tree of each bucket, and then the tree that holds the buckets.
 *
 * It yields every few thousand rows, and while `isHeld` returns true. No cursor is open meanwhile.
 *
 * @returns the root page
 */
function* writeTrees(view: StoreReader, pages: PageWriter, isHeld: () => boolean): Generator<void, number> {
  const reader = withoutUnfinished(view)
  const root = new PageTree(pages)
  for (const bucket of bucketNames) {
    const tree = new PageTree(pages)
    for (let from: Uint8Array | undefined = new Uint8Array(0); from !== undefined;) {
      const start: Uint8Array = from
      let rows = 0
      from = undefined
      reader.scan(bucket, start, undefined, (key, value) => {
        if (rows++ === SLICE_ROWS_MAX || isHeld()) {
          from = new Uint8Array(key)
          return false
        }
        tree.add(0, key, value)
        return true
      })
      yield
    }
    root.add(BUCKET, Buffer.from(bucket), tree.finishBucket())
  }
  return root.finish()
}

/** Computes the layout of a bbolt file with the rows of `reader`. Yields every few thousand rows. */
export function* measureBbolt(reader: StoreReader): Generator<void, BboltLayout> {
  const pages = new PageCounter()
  const rootPage = yield* writeTrees(reader, pages, () => false)
  return { rootPage, pageCount: pages.nextPage }
}

/**
 * Encodes a bbolt file in chunks that the receiver owns.
 *
 * @param layout must have been measured for the same rows
 * @param spare memory of earlier chunks, which is taken from here for new ones
 */
export function* encodeBbolt(
  reader: StoreReader,
  layout: BboltLayout,
  spare: ArrayBuffer[] = [],
): Generator<Uint8Array> {
  const pages = new PageEncoder(spare)
  const meta = Buffer.alloc(PAGE_BYTES)
  for (const page of [0, 1]) {
    writeMetaPage(meta, page, { ...layout, pageBytes: PAGE_BYTES, transaction: TRANSACTION - BigInt(page) })
    pages.append(meta)
  }
  const trees = writeTrees(reader, pages, () => pages.full.length > 0)
  for (;;) {
    const { done, value: rootPage } = trees.next()
    if (done === true) {
      if (rootPage !== layout.rootPage || pages.nextPage !== layout.pageCount) {
        throw new Error('the rows changed between measuring and writing them')
      }
      pages.end()
    }
    yield* pages.full.splice(0)
    if (done === true) return
  }
}
