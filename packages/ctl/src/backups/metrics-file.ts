import { renameSync, writeFileSync } from 'node:fs'
import { temporaryFile } from '@etcd-ts/platform'

export interface BackupMetrics {
  /** All changes up to this time can be restored. */
  readonly restorableMs: number
  /** The time of the newest verified snapshot. */
  readonly snapshotMs: number
}

/**
 * Writes a file for the textfile collector of Prometheus' node exporter. It holds timestamps rather than ages, so
 * alerts still fire if the backup stops updating it.
 */
export function writeMetrics(path: string, { restorableMs, snapshotMs }: BackupMetrics): void {
  const text =
    gauge(
      'etcd_backup_restorable_timestamp_seconds',
      'All changes up to this time can be restored.',
      restorableMs,
    ) + gauge('etcd_backup_snapshot_timestamp_seconds', 'Time of the newest verified snapshot.', snapshotMs)
  using draft = temporaryFile(path, 0o666)
  writeFileSync(draft.path, text)
  renameSync(draft.path, path)
}

function gauge(name: string, help: string, timeMs: number): string {
  return `# HELP ${name} ${help}\n# TYPE ${name} gauge\n${name} ${timeMs / 1000}\n`
}
