/** Verifies the stored data in the background, so that corruption is found while the other members' copies are good. */
import { type Backend, isCorruptFile } from '@etcd-ts/backend'
import { type Clock, messageOf } from '@etcd-ts/platform'
import type { ServerConfig } from '../config/index.ts'
import type { Logger } from '../log/index.ts'
import type { Counters } from '../metrics/index.ts'

const BYTES_PER_SECOND = 32 * 1024 * 1024

export interface ScrubParts {
  readonly config: Pick<ServerConfig, 'scrubIntervalMs'>
  readonly backend: Pick<Backend, 'exportBbolt'>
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
      metrics.disk.scrubs++
    } catch (error) {
      // The backend has reported corruption itself.
      if (!signal.aborted && !isCorruptFile(error))
        logger.warn('failed to scrub', { error: messageOf(error) })
    }
  }
}
