import type { Backend } from '@etcd-ts/backend'
import { corruptionIn } from '@etcd-ts/data-dir'
import { type Disk, messageOf } from '@etcd-ts/platform'
import type { Logger } from '../../common/log/index.ts'

/** The copy must leave room for the WAL. */
const SPARE_BYTES = 16 * 1024 * 1024

export interface AddChecksumsParts {
  readonly backend: Backend
  readonly snapshotDirectory: string
  readonly disk: Pick<Disk, 'space'>
  readonly logger: Logger
}

/**
 * Migrates a database of format 1 or 2 by defragmenting it, which a crash cannot leave half done. If that fails, the
 * member runs on the old file until its next defragmentation or start.
 *
 * @throws BackendError if the file is corrupt, or a write has failed
 */
export async function addChecksums({
  backend,
  snapshotDirectory,
  disk,
  logger,
}: AddChecksumsParts): Promise<void> {
  if (backend.hasChecksums()) return
  const postpone = (reason: string): void =>
    logger.warn('the database has no checksums yet', {
      reason,
      advice: 'free disk space and run "etcdctl defrag"',
    })
  const neededBytes = backend.size() - backend.reclaimableBytes() + SPARE_BYTES
  if (disk.space(snapshotDirectory).freeBytes < neededBytes)
    return postpone(`a copy needs ${neededBytes} bytes`)
  logger.info('adding checksums to the database', { 'current-db-size-bytes': backend.size() })
  try {
    await backend.defragment()
  } catch (error) {
    if (corruptionIn(error) !== undefined) throw error
    return postpone(messageOf(error))
  }
  logger.info('added checksums to the database', { 'current-db-size-bytes': backend.size() })
}
