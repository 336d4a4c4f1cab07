import { etcdserverpb } from '@etcd-ts/api'
import type { Backend, RowEditor } from '@etcd-ts/backend'
import { MvccStore, type MvccStoreOptions, revisionOf } from '@etcd-ts/mvcc'
import { systemClock, systemRandom } from '@etcd-ts/platform'

const FINISHED_ROW = Buffer.from('finishedCompactRev')

/**
 * Compacts a copy of a database as a member would, and resolves when the rows have been removed.
 *
 * @param revision at most the current revision. An unfinished compaction at or beyond it is completed instead
 * @returns the ids of all leases with attached keys, whether or not the database has those leases
 * @throws DamagedRowsError, BackendError
 */
export async function compactRows(backend: Backend, revision: number): Promise<ReadonlySet<bigint>> {
  await backend.commit()
  const attached = new Set<bigint>()
  let events!: Pick<MvccStoreOptions, 'onCompacted' | 'onFailed'>
  const resumed = new Promise((onCompacted, onFailed) => (events = { onCompacted, onFailed }))
  resumed.catch(() => undefined) // `compact` rejects, too
  const finished = backend.get('meta', FINISHED_ROW)
  const store = await MvccStore.open({
    ...events,
    backend,
    clock: systemClock,
    random: systemRandom,
    leases: { has: () => true, attach: (id) => void attached.add(id), detach: () => undefined },
    compactionPauseMs: 0,
  })
  try {
    if (revision > Math.max(0, store.compactedRevision)) await store.compact(BigInt(revision))
    else if (store.compactedRevision > (finished === undefined ? -1 : revisionOf(finished))) await resumed
  } finally {
    await store.close()
  }
  return attached
}

/** Removes the old cluster's alarms, or those of one type. Members raise them again if the cause persists. */
export function removeAlarms(rows: RowEditor, type?: etcdserverpb.AlarmType): void {
  for (const [key] of rows.range('alarm'))
    if (type === undefined || etcdserverpb.AlarmMember.decode(key).alarm === type) rows.delete('alarm', key)
}
