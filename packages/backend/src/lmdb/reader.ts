// oxlint-disable-next-line no-restricted-imports -- LMDB does its own I/O, which bypasses `Disk`
import {
  closeSync,
  existsSync,
  fstatSync,
  mkdtempSync,
  openSync,
  rmSync,
  statSync,
  symlinkSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import type { RowReader } from '../backend.ts'
import { BackendError } from '../error.ts'
import { checkPages } from './check.ts'
import { lockFileOf } from './file.ts'
import { chooseMapBytes } from './map.ts'
import { LmdbFile } from './open.ts'
import { PageFile } from './pages.ts'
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
      const file = openOnce(path, options)
      if (!isReplaced()) return file
      void file.close()
    } catch (error) {
      if (!isReplaced()) throw error
    } finally {
      closeSync(first)
    }
  }
}

function openOnce(path: string, { isUnused = false }: DataFileOptions): DataFile {
  const fileBytes = statSync(path).size
  // LMDB would crash when it tries to initialize the meta pages of a read-only file.
  if (fileBytes === 0) throw new BackendError('corruptFile', `${path} is empty`)
  const verify = checkUnlessWritten(path) ? undefined : (): void => checkPages(path)
  const mapBytes = chooseMapBytes(path, { fileBytes, wantedBytes: 0, leavesRoomForCopy: false })
  // LMDB creates its lock file next to the path that it is given, so give it a symlink elsewhere.
  const dir = isUnused ? mkdtempSync(join(tmpdir(), 'etcd-ts-')) : undefined
  const name = dir === undefined ? path : join(dir, 'db')
  if (dir !== undefined) symlinkSync(resolve(path), name)
  const hadLockFile = existsSync(lockFileOf(name))
  const removeTraces = (): void => {
    if (dir !== undefined) rmSync(dir, { recursive: true, force: true })
    else if (!hadLockFile) rmSync(lockFileOf(name), { force: true })
  }
  let file: LmdbFile
  try {
    file = new LmdbFile(name, { readOnly: true, mapBytes, verify })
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

/**
 * Verifies a file before LMDB sees any of it.
 *
 * @returns false if that failed while another process committed, which may have reused the pages
 */
function checkUnlessWritten(path: string): boolean {
  const transaction = lastTransactionOf(path)
  try {
    checkPages(path)
    return true
  } catch (error) {
    if (lastTransactionOf(path) === transaction) throw error
    return false
  }
}

function lastTransactionOf(path: string): number {
  const pages = new PageFile(path)
  pages.close()
  return pages.head.transaction
}
