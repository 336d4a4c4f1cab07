// oxlint-disable-next-line no-restricted-imports -- LMDB does its own I/O, which bypasses `Disk`
import { closeSync, existsSync, fstatSync, openSync, rmSync, statSync } from 'node:fs'
import type { RowReader } from '../backend.ts'
import { BackendError } from '../error.ts'
import { checkPages } from './check.ts'
import { type Head, lockFileOf, newestHead } from './file.ts'
import { chooseMapBytes } from './map.ts'
import { LmdbFile } from './open.ts'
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

export interface DataFileOptions {
  /**
   * The caller guarantees that no other process opens the file before `close`. LMDB's lock file is then left
   * untouched as well. Default: false
   */
  readonly isUnused?: boolean
}

/**
 * Verifies and opens a data file without modifying it or its directory. A member may be writing to it: all reads show
 * one commit.
 *
 * @throws BackendError `bboltFile`, `foreignFile`, `corruptFile`, `noAddressSpace`, `openFailed`
 */
export function openDataFile(path: string, options: DataFileOptions = {}): DataFile {
  // Opening uses the path several times, and the member's defragmentation may replace the file in between.
  for (;;) {
    const first = openSync(path, 'r')
    const isReplaced = (): boolean => fstatSync(first).ino !== statSync(path).ino
    try {
      const file = openOnce(path, first, options)
      if (!isReplaced()) return file
      void file.close()
    } catch (error) {
      if (!isReplaced()) throw error
    } finally {
      closeSync(first)
    }
  }
}

function openOnce(path: string, descriptor: number, { isUnused = false }: DataFileOptions): DataFile {
  const { size: fileBytes, mtimeMs } = statSync(path)
  // LMDB would crash when it tries to initialize the meta pages of a read-only file.
  if (fileBytes === 0) throw new BackendError('corruptFile', `${path} is empty`)
  const head = recoverHead(descriptor, path)
  if (isUnused || head.isRecovered) return openPages(path, head)
  const verify = checkUnlessWritten(path, descriptor) ? undefined : (): void => checkPages(path)
  const mapBytes = chooseMapBytes(path, { fileBytes, wantedBytes: 0, leavesRoomForCopy: false })
  const hadLockFile = existsSync(lockFileOf(path))
  const removeTraces = (): void => {
    // A member that has started since needs the lock file to see later readers.
    const isWritten = (statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? mtimeMs) !== mtimeMs
    if (!hadLockFile && !isWritten) rmSync(lockFileOf(path), { force: true })
  }
  let file: LmdbFile
  try {
    file = new LmdbFile(path, { readOnly: true, mapBytes, verify })
  } catch (cause) {
    removeTraces()
    if (cause instanceof BackendError) throw cause
    throw new BackendError('openFailed', `cannot open ${path}: ${String(cause)}`, { cause })
  }
  return {
    ...readerOf(withoutUnfinished(file)),
    sizeBytes: file.size(),
    hasChecksums: file.hasChecksums,
    async close() {
      await file.close()
      removeTraces()
    },
  }
}

/** Reads without LMDB, so nothing keeps a writer from reusing the pages. */
function openPages(path: string, head: Head): DataFile {
  checkPages(path, { head })
  const owner = { descriptor: openSync(path, 'r') }
  // Each cursor needs its own buffer.
  const open = (): PagedBuckets => new PagedBuckets(new PageFile(path, { owner, head }))
  const lookups = open()
  const rows = withoutUnfinished({
    peek: (bucket, key) => lookups.peek(bucket, key),
    scan: (bucket, from, to, visit) => open().scan(bucket, from, to, visit),
    allRows: (bucket) => open().allRows(bucket),
  })
  return {
    ...readerOf(rows),
    sizeBytes: (head.lastPage + 1) * head.pageSize,
    hasChecksums: lookups.digests !== undefined,
    close: () => Promise.resolve(lookups.pages.close()),
  }
}

/**
 * Verifies a file before LMDB sees any of it.
 *
 * @returns false if that failed while another process committed, which may have reused the pages
 */
function checkUnlessWritten(path: string, descriptor: number): boolean {
  const { transaction } = newestHead(descriptor, path)
  try {
    checkPages(path)
    return true
  } catch (error) {
    if (newestHead(descriptor, path).transaction === transaction) throw error
    return false
  }
}
