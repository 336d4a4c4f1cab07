import type { MvccStore } from '@etcd-ts/mvcc'
import type { Clock } from '@etcd-ts/platform'
import type { Logger } from '../../common/log/index.ts'
import type { Quota } from './quota.ts'

/** A level is logged again only after the store has been this far below it, and at most once per `REPEAT_MS`. */
const REARM_PERCENT = 5
const REPEAT_MS = 10 * 60_000

export interface SpaceWarningsParts {
  readonly quota: Pick<Quota, 'limitBytes' | 'inUseBytes'>
  readonly store: Pick<MvccStore, 'revision' | 'liveBytes' | 'historyBytes' | 'keptTombstoneBytes'>
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly logger: Logger
}

/** Logs a warning when the store reaches 80 % and 90 % of its quota. */
export class SpaceWarnings {
  readonly #parts: SpaceWarningsParts
  readonly #levels = [80, 90].map((percent) => ({ percent, isArmed: true, warnedMs: -Infinity }))

  constructor(parts: SpaceWarningsParts) {
    this.#parts = parts
  }

  check(): void {
    const { quota, clock } = this.#parts
    const percent = (100 * quota.inUseBytes) / quota.limitBytes
    const nowMs = clock.monotonicMs()
    for (const level of this.#levels) {
      if (percent < level.percent - REARM_PERCENT) level.isArmed = true
      if (percent < level.percent || !level.isArmed || nowMs - level.warnedMs < REPEAT_MS) continue
      level.isArmed = false
      level.warnedMs = nowMs
      this.#warn(level.percent)
    }
  }

  #warn(percent: number): void {
    const { quota, store, logger } = this.#parts
    const { liveBytes, revision } = store
    const historyBytes = store.historyBytes - store.keptTombstoneBytes
    const isHistory = historyBytes > liveBytes
    const cause = isHistory ? 'history' : 'live keys'
    logger.warn(`the database has reached ${percent}% of its quota, mostly with ${cause}`, {
      'quota-size-bytes': quota.limitBytes,
      'in-use-bytes': quota.inUseBytes,
      'live-bytes': liveBytes,
      'history-bytes': historyBytes,
      advice: isHistory
        ? `discard the history with 'etcdctl compaction ${revision}', and limit it with --auto-compaction-retention`
        : "find large prefixes with 'etcdctl du', delete keys and run 'etcdctl compaction REVISION'; or raise --quota-backend-bytes",
    })
  }
}
