import type { Backups, Reporter, RestorePoint } from '@etcd-ts/data-dir'

/** Names the snapshots that were found corrupt, and the places in change files that could not be read. */
export function warnOfFaults(backups: Backups, faults: RestorePoint['faults'], logger: Reporter): void {
  for (const name of backups.corruptSnapshots) {
    const path = `${backups.store.place}/${name}`
    logger.warn('a snapshot is corrupt; a restore takes users and roles from an earlier one, if any', {
      path,
    })
  }
  for (const { path, offset, isCorrupt } of faults) {
    const text =
      offset === undefined
        ? 'the newest change file is missing'
        : isCorrupt
          ? 'a change file is corrupt; leases and compactions that were recorded there are missing'
          : 'the newest change file ends with an incomplete write, which is ignored'
    logger.warn(text, { path, offset })
  }
}
