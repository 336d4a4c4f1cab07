import type { Backend, RowEditor } from '@etcd-ts/backend'
import { MvccStore } from '@etcd-ts/mvcc'
import { systemClock, systemRandom } from '@etcd-ts/platform'

/**
 * Compacts the history in a copy of a database, as a member would, and resolves when the rows are removed.
 *
 * @param revision at most the newest. Nothing happens if the history is compacted that far already
 * @returns the leases that keys are attached to, whether the database has them or not
 * @throws DamagedRowsError, BackendError
 */
export async function compactRows(backend: Backend, revision: number): Promise<ReadonlySet<bigint>> {
  await backend.commit()
  const attached = new Set<bigint>()
  const store = await MvccStore.open({
    backend,
    clock: systemClock,
    random: systemRandom,
    leases: { has: () => true, attach: (id) => void attached.add(id), detach: () => undefined },
    compactionPauseMs: 0,
    onFailed: () => undefined, // `compact` rejects
  })
  try {
    if (revision > Math.max(0, store.compactedRevision)) await store.compact(BigInt(revision))
  } finally {
    await store.close()
  }
  return attached
}

/** Removes the alarms of another cluster. Members raise them again if the cause is still there. */
export function removeAlarms(rows: RowEditor): void {
  for (const [key] of rows.range('alarm')) rows.delete('alarm', key)
}
