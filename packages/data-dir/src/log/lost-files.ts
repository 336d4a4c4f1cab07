/** The errors for a data directory that lacks something that its other files depend on. */
import { BackendError } from '@etcd-ts/backend'
import type { DataPaths } from '../paths.ts'

/** The WAL has no corrupt record, but the log lacks something that the member once had. */
export class LostLogError extends Error {}

/** The `.snap` file that the WAL continues from is missing or corrupt. */
export class LostSnapshotError extends LostLogError {}

/** The database is missing, or ends before the log begins. */
export class StaleDatabaseError extends BackendError {
  constructor(message: string) {
    super('corruptFile', message)
  }
}

/** @param evidence a file that shows that the directory has held a member */
export function missingLog({ db, wal }: DataPaths, evidence = db): Error {
  return new LostLogError(
    `${evidence} contains data, but there is no log in ${wal}: one of them was moved or deleted`,
  )
}
