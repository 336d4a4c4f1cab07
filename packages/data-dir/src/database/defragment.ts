import { openLmdbBackend } from '@etcd-ts/backend'
import { systemClock } from '@etcd-ts/platform'
import { checkStorageVersion } from '../storage-version.ts'
import { formatOf, rewriteDatabase } from './copy-database.ts'
import { withBboltFile } from './read-database.ts'

/** Defragments the database of a stopped member. @throws BackendError, a file system error */
export async function defragmentDatabase(path: string): Promise<void> {
  if (formatOf(path) === 'etcd') {
    // The rewrite keeps only the buckets that etcd-ts knows.
    withBboltFile(path, checkStorageVersion)
    return rewriteDatabase(path, { isCompact: true })
  }
  const backend = openLmdbBackend({
    path,
    clock: systemClock,
    onWriteFailed: () => undefined, // only `defragment` writes, and it rejects with the error
  })
  try {
    await backend.defragment()
  } finally {
    await backend.close()
  }
}
