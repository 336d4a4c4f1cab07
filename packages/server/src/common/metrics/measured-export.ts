import type { DatabaseExport } from '@etcd-ts/backend'
import type { Clock } from '@etcd-ts/platform'
import type { Counters } from './counters.ts'

export interface ExportParts {
  readonly clock: Clock
  readonly metrics: Counters
}

/** The export is timed, and counts as an open read transaction, until it is closed. */
export async function measuredExport<Export extends DatabaseExport>(
  { clock, metrics }: ExportParts,
  exporting: Promise<Export>,
): Promise<Export> {
  const startMs = clock.monotonicMs()
  const database = await exporting
  let isOpen = true
  metrics.mvcc.dbOpenReadTransactions++
  return {
    ...database,
    close() {
      database.close()
      if (!isOpen) return
      isOpen = false
      metrics.mvcc.dbOpenReadTransactions--
      metrics.disk.backendSnapshotSeconds.observe((clock.monotonicMs() - startMs) / 1000)
    },
  }
}
