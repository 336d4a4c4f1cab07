import { checkStorageVersion } from '../storage-version.ts'
import { formatOf, rewriteDatabase } from './copy-database.ts'
import { withBboltFile } from './read-database.ts'

/** Defragments the database of a stopped member. @throws BackendError, a file system error */
export async function defragmentDatabase(path: string): Promise<void> {
  // The rewrite keeps only the buckets that etcd-ts knows.
  if (formatOf(path) === 'etcd') withBboltFile(path, checkStorageVersion)
  await rewriteDatabase(path, { isCompact: true })
}
