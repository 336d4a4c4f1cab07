import { entriesBeyond } from '@etcd-ts/data-dir'
import { logLine } from '../connection/environment.ts'
import type { Io } from '../process/io.ts'

/**
 * As in etcd, commands that take a database file read only that file. Warns if the WAL of its data directory has
 * later entries.
 */
export async function warnOfLaterEntries(path: string, io: Io): Promise<void> {
  const beyond = await entriesBeyond(path)
  if (beyond === undefined) return
  const text = "the member's log has entries that are not in this file; `etcdutl recover` includes them"
  logLine(io, 'warn', text, { path, 'consistent-index': beyond.applied, 'last-index': beyond.last })
}
