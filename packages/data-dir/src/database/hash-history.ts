import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { importBbolt, openDataFile } from '@etcd-ts/backend'
import { type HashKvResult, hashStoredHistory } from '@etcd-ts/mvcc'
import { systemClock, systemRandom, temporaryDirectory } from '@etcd-ts/platform'
import { formatOf } from './copy-database.ts'

/**
 * Computes the HashKV response of a member with this database or snapshot file, without modifying the file.
 *
 * @param revision 0 for the latest
 * @param compacted the member's compaction revision, if it is later than the file's
 * @throws BackendError; ApiError `compacted`, `futureRevision`; DamagedRowsError
 */
export async function hashKvOf(path: string, revision: bigint, compacted?: number): Promise<HashKvResult> {
  if (formatOf(path) === 'etcd-ts') return hashDataFile(path, revision, compacted)
  using directory = temporaryDirectory(join(tmpdir(), 'etcd-hashkv'))
  const target = join(directory.path, 'db')
  await importBbolt({ source: path, target })
  return await hashDataFile(target, revision, compacted)
}

async function hashDataFile(
  path: string,
  revision: bigint,
  compacted: number | undefined,
): Promise<HashKvResult> {
  const file = openDataFile(path)
  try {
    const ports = { clock: systemClock, random: systemRandom }
    return await hashStoredHistory(file, revision, ports, compacted)
  } finally {
    await file.close()
  }
}
