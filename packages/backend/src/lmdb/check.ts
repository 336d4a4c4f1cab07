/** Verifies a data file before LMDB may map it. */
// oxlint-disable-next-line no-restricted-imports -- LMDB does its own I/O, which bypasses `Disk`
import { statSync } from 'node:fs'
import { type Bucket, bucketNames } from '../buckets.ts'
import type { BackendError } from '../error.ts'
import type { compareBytes } from '../key-order.ts'
import type { Head } from './file.ts'
import { Leaves } from './leaves.ts'
import { intactHead } from './lost-meta.ts'
import { Flag, PageFile, type PageFileParts } from './pages.ts'
import { PagedBuckets, PagedRows } from './rows.ts'
import { UNFINISHED } from '../unfinished-change.ts'

/** LMDB's flag for keys that are little-endian integers. */
const INTEGER_KEYS = 8
const ID_BYTES = 8
/**
 * How many pages at the end may be neither in the file nor on the free list. Beyond that, the number of the last page
 * is taken for corrupt: LMDB would trust it, and write new pages far beyond the end of the file.
 */
const LEAKED_PAGES_MAX = 4096

export interface CheckOptions {
  /**
   * Skips the leaves of the bucket `key`, which are nearly all of the file. The caller must then read that bucket with
   * `allRows`, which verifies them, before any other access to it. Default: false
   */
  readonly defersKeys?: boolean | undefined
  /** The commit to verify. Default: the latest, and both meta pages */
  readonly head?: Head
  readonly owner?: PageFileParts['owner']
  /** Receives the error for each row with a wrong checksum. Default: the first is thrown. */
  readonly onCorruptRow?: (error: BackendError) => void
}

/**
 * Verifies every page and row of a data file, and that no page is used twice. A missing or empty file is fine.
 *
 * @throws BackendError `bboltFile`, `foreignFile`, or `corruptFile` with the place of the first corruption
 */
export function checkPages(
  path: string,
  { defersKeys = false, head, owner, onCorruptRow }: CheckOptions = {},
): void {
  if ((statSync(path, { throwIfNoEntry: false })?.size ?? 0) === 0) return
  const pages = new PageFile(path, { owner, head: head ?? intactHead })
  const reach = pageAccounts(pages)
  pages.onReached = reach
  try {
    const buckets = new PagedBuckets(pages)
    for (const bucket of bucketNames) if (bucket !== 'key') checkRows(buckets, bucket, onCorruptRow)
    pages.onReached = undefined
    // Opening the file rolls an unfinished change back, before the caller can read any key.
    const skipsLeaves = defersKeys && !hasUnfinishedChange(buckets)
    pages.onReached = reach
    if (skipsLeaves) for (const leaves = new Leaves(pages, buckets.tableOf('key')); leaves.next(););
    else checkRows(buckets, 'key', onCorruptRow)
    // A file without checksums is about to be rewritten, which discards its free list.
    if (buckets.digests !== undefined && !pages.head.isRecovered) checkFreeList(pages, reach)
  } finally {
    if (owner === undefined) pages.close()
  }
}

/** Returns a function that must be called at most once for each page. */
function pageAccounts(pages: PageFile): (first: number, count: number) => void {
  const seen = new Uint8Array(Math.ceil(pages.filePages / 8))
  return (first, count) => {
    for (let page = first; page < Math.min(first + count, pages.filePages); page++) {
      const bit = 1 << (page & 7)
      if ((seen[page >>> 3]! & bit) !== 0) throw pages.corruptPage(page, 'is used twice')
      seen[page >>> 3]! |= bit
    }
  }
}

function checkRows(buckets: PagedBuckets, bucket: Bucket, onCorruptRow: CheckOptions['onCorruptRow']): void {
  const row = buckets.allRows(bucket, { onCorruptRow })
  let previous: Uint8Array | undefined
  while (row.next()) {
    if (buckets.digests !== undefined) continue
    const key = Buffer.from(row.bytes.subarray(row.keyAt, row.valueAt))
    if (previous !== undefined && key.compare(previous) <= 0)
      throw buckets.pages.corrupt(`the keys of the bucket ${bucket} do not ascend`)
    previous = key
  }
}

function hasUnfinishedChange(buckets: PagedBuckets): boolean {
  const row = buckets.allRows('meta')
  while (row.next()) if (UNFINISHED.equals(row.bytes.subarray(row.keyAt, row.valueAt))) return true
  return false
}

const compareIds: typeof compareBytes = (a, aAt, aLength, b, bAt, bLength) =>
  Buffer.compare(a.subarray(aAt, aAt + aLength).toReversed(), b.subarray(bAt, bAt + bLength).toReversed())

/**
 * A row of the free list has a transaction id as its key. Its value is a number of entries, and then those entries of
 * 8 bytes each: a free page, 0 for none, or the negated length of a run that starts at the page in the next entry.
 */
function checkFreeList(pages: PageFile, reach: (first: number, count: number) => void): void {
  const { freeTable, lastPage, transaction } = pages.head
  const invalid = (): BackendError => pages.corrupt('its list of free pages is invalid')
  const row = new PagedRows(pages, pages.tableOf(freeTable, INTEGER_KEYS, compareIds))
  let freePages = 0
  for (let previousId = 0; row.next();) {
    const view = new DataView(row.bytes.buffer, row.bytes.byteOffset)
    const entry = (i: number): number => Number(view.getBigInt64(row.valueAt + i * ID_BYTES, true))
    const room = (row.end - row.valueAt) / ID_BYTES - 1
    if (row.valueAt - row.keyAt !== ID_BYTES || row.flags > Flag.long || room < 0) throw invalid()
    const id = entry(-1)
    const entries = entry(0)
    if (id <= previousId || id > transaction || entries < 0 || entries > room) throw invalid()
    previousId = id
    for (let i = 1; i <= entries; i++) {
      if (entry(i) === 0) continue
      const count = entry(i) < 0 ? -entry(i++) : 1
      if (i > room || entry(i) < 2 || entry(i) + count > lastPage + 1) throw invalid()
      reach(entry(i), count)
      freePages += count
    }
  }
  if (lastPage > pages.filePages + freePages + LEAKED_PAGES_MAX) throw pages.corrupt('its end is invalid')
}
