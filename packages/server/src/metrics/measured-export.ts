import type { Backend, BboltExport } from '@etcd-ts/backend'
import type { Clock } from '@etcd-ts/platform'
import type { Counters } from './counters.ts'

export interface ExportParts {
  readonly backend: Pick<Backend, 'exportBbolt'>
  readonly clock: Clock
  readonly metrics: Counters
}

/** The export is timed, and counts as an open read transaction, until it is closed. */
export async function measuredExport(
  { backend, clock, metrics }: ExportParts,
  options: Parameters<Backend['exportBbolt']>[0],
): Promise<BboltExport> {
  const startMs = clock.monotonicMs()
  const database = await backend.exportBbolt(options)
  let isOpen = true
  metrics.mvcc.dbOpenReadTransactions++
  return {
    sizeBytes: database.sizeBytes,
    chunks: () => database.chunks(),
    close() {
      database.close()
      if (!isOpen) return
      isOpen = false
      metrics.mvcc.dbOpenReadTransactions--
      metrics.disk.backendSnapshotSeconds.observe((clock.monotonicMs() - startMs) / 1000)
    },
  }
}
