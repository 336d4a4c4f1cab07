import { hexId } from '@etcd-ts/api'
import type { Backend } from '@etcd-ts/backend'
import type { Clock } from '@etcd-ts/platform'
import type { Logger } from '../../common/log/index.ts'
import type { Counters } from '../../common/metrics/index.ts'

/** A member still counts as busy for this many checks, so that no other starts in a gap of `defrag --cluster`. */
const BUSY_AFTER_CHECKS = 2

export interface DefragmenterParts {
  readonly memberId: bigint
  readonly backend: Pick<Backend, 'size' | 'defragment'>
  readonly spaceCheckMs: number
  readonly clock: Clock
  readonly metrics: Counters
  readonly logger: Logger
}

/** Defragments this member's backend online, for the Defragment call and for `AutoDefrag`. */
export class Defragmenter {
  readonly #parts: DefragmenterParts
  #running = 0
  #busyUntilMs = -Infinity

  constructor(parts: DefragmenterParts) {
    this.#parts = parts
  }

  get isRunning(): boolean {
    return this.#running > 0
  }

  /** Whether other members must not start an automatic defragmentation. */
  get isBusy(): boolean {
    return this.isRunning || this.#parts.clock.monotonicMs() < this.#busyUntilMs
  }

  /** Starts at once, whatever the other members do. @throws as `Backend.defragment` */
  async defragment(signal?: AbortSignal): Promise<void> {
    const { memberId, backend, clock, metrics, logger, spaceCheckMs } = this.#parts
    logger.info('starting defragment', { 'local-member-id': hexId(memberId) })
    const before = backend.size()
    const startedMs = clock.monotonicMs()
    metrics.disk.defragmentations = ++this.#running
    try {
      await backend.defragment(undefined, signal)
    } finally {
      metrics.disk.defragmentations = --this.#running
      this.#busyUntilMs = clock.monotonicMs() + BUSY_AFTER_CHECKS * spaceCheckMs
    }
    metrics.disk.backendDefragSeconds.observe((clock.monotonicMs() - startedMs) / 1000)
    logger.info('finished defragment', {
      'local-member-id': hexId(memberId),
      'current-db-size-bytes': backend.size(),
      'current-db-size-bytes-diff': backend.size() - before,
    })
  }
}
