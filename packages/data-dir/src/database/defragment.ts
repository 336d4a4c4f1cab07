import { openLmdbBackend } from '@etcd-ts/backend'
import { systemClock } from '@etcd-ts/platform'
import { formatOf, rewriteDatabase } from './copy-database.ts'

/** Defragments the database of a stopped member. @throws BackendError, a file system error */
export async function defragmentDatabase(path: string): Promise<void> {
  if (formatOf(path) === 'etcd') return rewriteDatabase(path, { isCompact: true })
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
