// oxlint-disable-next-line no-restricted-imports -- LMDB does its own I/O, past any Disk that could be given to it
import { existsSync, mkdtempSync, rmSync, statSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import type { RowReader } from './backend.ts'
import { BackendError } from './error.ts'
import { checkDataFile, lockFileOf } from './lmdb-file.ts'
import { chooseMapBytes } from './lmdb-map.ts'
import { LmdbFile } from './lmdb-open.ts'
import { readerOf } from './reading.ts'
import { withoutUnfinished } from './unfinished-change.ts'

/** A data file that is open only to be read. */
export interface DataFile extends RowReader {
  readonly sizeBytes: number
  close(): Promise<void>
}

export interface DataFileOptions {
  /** No process has the file open, nor will open it before `close`. Then not even LMDB's lock file is touched. Default: false */
  readonly isUnused?: boolean
}

/**
 * Opens the data file at `path`, and leaves it and its folder as they are.
 *
 * @throws BackendError `bboltFile`, `foreignFile`, `damagedFile`, `noAddressSpace`, `openFailed`
 */
export function openDataFile(path: string, { isUnused = false }: DataFileOptions = {}): DataFile {
  checkDataFile(path)
  const fileBytes = statSync(path).size
  // LMDB would crash, because it cannot write the pages that a new file begins with.
  if (fileBytes === 0) throw new BackendError('damagedFile', `${path} is empty`)
  const mapBytes = chooseMapBytes(path, { fileBytes, wantedBytes: 0, leavesRoomForCopy: false })
  // LMDB writes a lock file beside the name by which it knows the file.
  const folder = isUnused ? mkdtempSync(join(tmpdir(), 'etcd-ts-')) : undefined
  const name = folder === undefined ? path : join(folder, 'db')
  if (folder !== undefined) symlinkSync(resolve(path), name)
  const hadLockFile = existsSync(lockFileOf(name))
  const removeTraces = (): void => {
    if (folder !== undefined) rmSync(folder, { recursive: true, force: true })
    else if (!hadLockFile) rmSync(lockFileOf(name), { force: true })
  }
  let file: LmdbFile
  try {
    file = new LmdbFile(name, { readOnly: true, mapBytes })
  } catch (cause) {
    removeTraces()
    throw new BackendError('openFailed', `cannot open ${path}: ${String(cause)}`, { cause })
  }
  return {
    ...readerOf(withoutUnfinished(file)),
    sizeBytes: file.size(),
    async close() {
      await file.root.close()
      removeTraces()
    },
  }
}
