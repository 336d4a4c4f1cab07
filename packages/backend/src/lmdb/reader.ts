// oxlint-disable-next-line no-restricted-imports -- LMDB does its own I/O, which bypasses `Disk`
import { closeSync, fstatSync, openSync } from 'node:fs'
import { announceReader, messageOf } from '@etcd-ts/platform'
import type { RowReader } from '../backend.ts'
import { BackendError, isCorruptFile } from '../error.ts'
import { checkPages } from './check.ts'
import { PageFile } from './pages.ts'
import { recoverHead } from './lost-meta.ts'
import { PagedBuckets } from './rows.ts'
import { readerOf } from '../reading.ts'
import { withoutUnfinished } from '../unfinished-change.ts'

export interface DataFile extends RowReader {
  readonly sizeBytes: number
  /** @see Backend.hasChecksums */
  readonly hasChecksums: boolean
  close(): Promise<void>
}

/**
 * Verifies and opens a data file without modifying it or its directory. A member may be writing to it or replacing it: all
 * reads show one commit.
 *
 * This must not use LMDB. When lmdb-js 3.5.12 opens a file, even read-only, it stores the transaction id that it has read in the
 * shared lock file. That undoes a commit that the member has made in between.
 *
 * @throws BackendError `bboltFile`, `foreignFile`, `corruptFile`, `openFailed`; a file system error
 */
export function openDataFile(path: string): DataFile {
  const descriptor = openSync(path, 'r')
  try {
    const { size, mtimeMs } = fstatSync(descriptor)
    if (size === 0) throw new BackendError('corruptFile', `${path} is empty`)
    announceReader(descriptor)
    const commit = { owner: { descriptor }, head: recoverHead(descriptor, path) }
    // A member that has restarted since does not keep the commit's pages.
    const checkUnwritten = (cause: unknown): void => {
      if (fstatSync(descriptor).mtimeMs === mtimeMs) return
      const message = `${path} was written to while it was read, and looked corrupt (${messageOf(cause)}); try again, or stop the member first`
      throw new BackendError('openFailed', message, { cause })
    }
    try {
      checkPages(path, commit)
    } catch (error) {
      if (isCorruptFile(error)) checkUnwritten(error)
      throw error
    }
    // Each cursor needs its own buffer.
    const open = (): PagedBuckets =>
      new PagedBuckets(Object.assign(new PageFile(path, commit), { onCorrupt: checkUnwritten }))
    const lookups = open()
    const rows = withoutUnfinished({
      peek: (bucket, key) => lookups.peek(bucket, key),
      scan: (bucket, from, to, visit) => open().scan(bucket, from, to, visit),
      allRows: (bucket) => open().allRows(bucket),
    })
    return {
      ...readerOf(rows),
      sizeBytes: (commit.head.lastPage + 1) * commit.head.pageSize,
      hasChecksums: lookups.digests !== undefined,
      close: () => Promise.resolve(closeSync(descriptor)),
    }
  } catch (error) {
    closeSync(descriptor)
    throw error
  }
}
