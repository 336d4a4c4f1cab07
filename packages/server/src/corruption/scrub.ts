/** Verifies the stored data in the background, so that corruption is found while the other members' copies are good. */
import { type Backend, isReportedCorruption } from '@etcd-ts/backend'
import { dataPaths } from '@etcd-ts/data-dir'
import { type Clock, type Disk, messageOf } from '@etcd-ts/platform'
import { WalError, verifyWal } from '@etcd-ts/wal'
import type { ServerConfig } from '../config/index.ts'
import type { Logger } from '../log/index.ts'
import type { Counters } from '../metrics/index.ts'

const BYTES_PER_SECOND = 32 * 1024 * 1024

export interface ScrubParts {
  readonly config: Pick<ServerConfig, 'scrubIntervalMs' | 'dataDir' | 'walDir'>
  readonly backend: Pick<Backend, 'exportBbolt'>
  readonly disk: Disk
  readonly clock: Clock
  readonly metrics: Counters
  readonly logger: Logger
}

/** Scrubs until `signal` aborts. A scrub of the database that is in progress then ends when the backend is closed. */
export async function runScrubs(parts: ScrubParts, signal: AbortSignal): Promise<void> {
  const { config, backend, clock, metrics, logger } = parts
  if (config.scrubIntervalMs <= 0) return
  while (await clock.sleep(config.scrubIntervalMs, signal)) {
    try {
      // An export verifies every row before it yields the first.
      const verified = await backend.exportBbolt({ measuredBytesPerSecond: BYTES_PER_SECOND })
      verified.close()
      await scrubWal(parts, signal)
      metrics.disk.scrubs++
    } catch (error) {
      if (!signal.aborted && !isReportedCorruption(error))
        logger.warn('failed to scrub', { error: messageOf(error) })
    }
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
