/** Verifies the stored data in the background, so that corruption is found while the other members' copies are good. */
import { type Backend, isReportedCorruption } from '@etcd-ts/backend'
import { dataPaths } from '@etcd-ts/data-dir'
import { type Clock, type Disk, messageOf } from '@etcd-ts/platform'
import { WalError, verifyWal } from '@etcd-ts/wal'
import type { ServerConfig } from '../common/config/index.ts'
import type { Logger } from '../common/log/index.ts'
import type { Counters } from '../common/metrics/index.ts'
import type { RowRepair } from './repair/row-repair.ts'

const BYTES_PER_SECOND = 32 * 1024 * 1024
const STEP_BYTES = 1024 * 1024

export interface ScrubParts {
  readonly config: Pick<ServerConfig, 'scrubIntervalMs' | 'dataDir' | 'walDir'>
  readonly backend: Pick<Backend, 'exportRows'>
  readonly rowRepair: Pick<RowRepair, 'isCorrupt'>
  readonly disk: Disk
  readonly clock: Clock
  readonly metrics: Counters
  readonly logger: Logger
}

/** Scrubs until `signal` aborts. */
export async function runScrubs(parts: ScrubParts, signal: AbortSignal): Promise<void> {
  const { config, clock, metrics, logger } = parts
  if (config.scrubIntervalMs <= 0) return
  while (await clock.sleep(config.scrubIntervalMs, signal)) {
    try {
      // It might report a file that a repair has just replaced.
      if (!parts.rowRepair.isCorrupt) await scrubDatabase(parts, signal)
      await scrubWal(parts, signal)
      metrics.disk.scrubs++
    } catch (error) {
      if (!signal.aborted && !isReportedCorruption(error))
        logger.warn('failed to scrub', { error: messageOf(error) })
    }
  }
}

/** An export verifies the rows as it yields them. */
async function scrubDatabase({ backend, clock }: ScrubParts, signal: AbortSignal): Promise<void> {
  const rows = await backend.exportRows({ lendsChunks: true, isBackground: true })
  let bytes = 0
  for await (const { length } of rows.chunks()) {
    if ((bytes += length) < STEP_BYTES) continue
    if (!(await clock.sleep((1000 * bytes) / BYTES_PER_SECOND, signal))) return
    bytes = 0
  }
}

/** The running member does not read its WAL, so it goes on. Only its next start may be refused. */
async function scrubWal(
  { config, disk, clock, metrics, logger }: ScrubParts,
  signal: AbortSignal,
): Promise<void> {
  signal.throwIfAborted()
  try {
    for (const bytes of verifyWal(disk, dataPaths(config.dataDir, config.walDir).wal))
      if (!(await clock.sleep((1000 * bytes) / BYTES_PER_SECOND, signal))) return
  } catch (error) {
    if (!(error instanceof WalError && error.reason === 'corrupt')) throw error
    metrics.disk.corruptions.wal++
    logger.error('the WAL is corrupt', {
      error: error.message,
      advice: 'save a snapshot and replace this member; it may not start again (docs/operations/recovery.md)',
    })
  }
}
