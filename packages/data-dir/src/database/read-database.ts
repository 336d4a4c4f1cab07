import { BboltEditor, type DataFile, openDataFile } from '@etcd-ts/backend'
import { systemDisk } from '@etcd-ts/platform'
import type { Rows } from '../members/cluster-state.ts'
import { formatOf } from './copy-database.ts'

/** Reads a database of either format. @throws BackendError, a file system error */
export async function withDatabase<Result>(path: string, read: (rows: Rows) => Result): Promise<Result> {
  return formatOf(path) === 'etcd' ? withBboltFile(path, read) : withDataFile(path, read)
}

/** @throws BackendError, a file system error */
export function withBboltFile<Result>(path: string, read: (rows: BboltEditor) => Result): Result {
  const file = systemDisk.open(path, 'read')
  try {
    return read(new BboltEditor(file))
  } finally {
    file.close()
  }
}

/** @throws BackendError, a file system error */
export async function withDataFile<Result>(
  path: string,
  read: (rows: DataFile) => Result | Promise<Result>,
): Promise<Result> {
  const file = openDataFile(path)
  try {
    return await read(file)
  } finally {
    await file.close()
  }
}
