import { basename, dirname, join } from 'node:path'
// oxlint-disable-next-line no-restricted-imports -- LMDB does its own I/O, past any Disk that could be given to it
import { renameSync, rmSync } from 'node:fs'
import { messageOf } from '@etcd-ts/platform'
import { BackendError } from './error.ts'
import { lockFileOf, syncPath } from './lmdb-file.ts'
import { rewriteRows } from './rewrite-thread.ts'
import type { ImportOptions, Imported } from './bbolt/import.ts'

/** Imports a bbolt file into an LMDB file, on a thread of its own. See `BackendImporter`. */
export async function importBbolt(options: ImportOptions): Promise<Imported> {
  const { source, target } = options
  const temporary = join(dirname(target), `tmp.import.${basename(target)}`)
  removeFile(temporary)
  try {
    const task = { source, format: 'bbolt', target: temporary } as const
    const imported = await rewriteRows(task, options)
    rmSync(lockFileOf(temporary), { force: true })
    renameSync(temporary, target)
    await syncPath(dirname(target))
    return imported!
  } catch (cause) {
    removeFile(temporary)
    if (cause instanceof BackendError) throw cause
    throw new BackendError('transferFailed', `cannot import ${source}: ${messageOf(cause)}`, { cause })
  }
}

function removeFile(path: string): void {
  rmSync(path, { force: true })
  rmSync(lockFileOf(path), { force: true })
}
