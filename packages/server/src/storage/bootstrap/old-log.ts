import { resolve } from 'node:path'
import { dataPaths, isOfRestore } from '@etcd-ts/data-dir'
import type { Disk } from '@etcd-ts/platform'
import { Wal } from '@etcd-ts/wal'
import type { ServerConfig } from '../../common/config/index.ts'
import type { OpenStorage } from './open-storage.ts'

/**
 * A restore with the old token keeps the IDs, so the old cluster's WAL fits its database, and would be applied a second time.
 *
 * @param revision that of the database
 * @throws Error if the database comes straight from a restore, and the WAL does not
 */
export function checkNoOldLog(
  { dataDir, walDir }: ServerConfig,
  { log, consistent: { index }, snapshotIndex, takeover }: OpenStorage,
  revision: number,
  disk: Disk,
): void {
  const isRestored = isOfRestore({ index, term: log.termAt(index) ?? 0 })
  if (takeover === undefined || !isRestored || isOfRestore(log.last)) return
  const [{ db, wal }, usual] = [dataPaths(dataDir, walDir), dataPaths(dataDir).wal]
  const hasUnusedWal = resolve(wal) !== resolve(usual) && Wal.exists(disk, usual)
  // Bootstrap entries write no keys.
  if (hasUnusedWal || (snapshotIndex === 0 && revision > 1))
    throw new Error(
      `${db} has just been restored, but the WAL in ${wal} is from before the restore: ` +
        "move both directories aside, and restore again with this member's --data-dir and --wal-dir" +
        (hasUnusedWal ? `; if it is only a later copy of ${usual}, move that away` : ''),
    )
}
