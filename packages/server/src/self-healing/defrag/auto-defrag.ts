import { type Clock, type Random, messageOf } from '@etcd-ts/platform'
import type { ServerConfig } from '../../common/config/index.ts'
import type { Logger } from '../../common/log/index.ts'
import { DefragPolicy, type Sizes } from './defrag-policy.ts'
import type { Defragmenter } from '../../state-machine/quota/defragmenter.ts'
import type { DiskGuard } from '../../state-machine/quota/disk-guard.ts'
import type { MaintenanceTurn } from '../maintenance-turn.ts'

/**
 * The pause after a run, in checks. It doubles with each run in a row that fails or gains little. A wrong estimate of the gain
 * would otherwise make the member copy its database again and again.
 */
const PAUSE_CHECKS = 60
const PAUSE_CHECKS_MAX = 6 * 3600
/** Two members that claim the same turn both give way. They wait a random number of checks up to this, or would collide again. */
const RETRY_CHECKS_MAX = 3

export interface AutoDefragParts {
  readonly config: Pick<ServerConfig, 'autoDefrag'>
  readonly quota: Sizes
  readonly defragmenter: Defragmenter
  readonly turn: MaintenanceTurn
  readonly diskGuard: Pick<DiskGuard, 'data'>
  readonly spaceCheckMs: number
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

/** Defragments this member whenever `DefragPolicy` says so, the disk has room, and no other member is at it. */
export class AutoDefrag {
  readonly #parts: AutoDefragParts
  readonly #policy = new DefragPolicy()
  #pauseChecks = PAUSE_CHECKS
  /** Why the run that is due has not started. Each reason is logged once. */
  #postponedFor: string | undefined

  constructor(parts: AutoDefragParts) {
    this.#parts = parts
  }

  /** Runs until `signal` aborts, which abandons a copy in progress so that it does not delay a shutdown. */
  async run(signal: AbortSignal): Promise<void> {
    const { config, quota, clock, spaceCheckMs } = this.#parts
    if (!config.autoDefrag) return
    let checks = 1
    while (await clock.sleep(checks * spaceCheckMs, signal))
      checks = this.#policy.isDue(quota) ? await this.#attempt(signal) : 1
  }

  /** @returns the number of checks to wait */
  async #attempt(signal: AbortSignal): Promise<number> {
    const { quota, defragmenter, turn, diskGuard, random, logger } = this.#parts
    const { fileBytes, reclaimableBytes } = quota
    const sizes = { 'file-size-bytes': fileBytes, 'reclaimable-bytes': reclaimableBytes }
    const retry = (): number => 1 + random.below(RETRY_CHECKS_MAX)
    const postpone = (reason: string, fields: object = {}): number => {
      if (reason !== this.#postponedFor)
        logger.warn('postponed automatic defragmentation', { reason, ...sizes, ...fields })
      this.#postponedFor = reason
      return retry()
    }
    try {
      const { freeBytes, reserveBytes, isFull } = diskGuard.data
      // The copy must not cause writes to be rejected. If they already are, it is the way out, and may use the reserve.
      const neededBytes = fileBytes - reclaimableBytes + (isFull ? reserveBytes / 4 : reserveBytes)
      if (freeBytes < neededBytes)
        return postpone('the disk has no room for a copy', { 'needed-disk-bytes': neededBytes })
      if (defragmenter.isBusy) return retry()
      return await turn.claim('defragmentation', async (peers) => {
        if (signal.aborted) return 1
        if (!peers.every(({ isRunning }) => isRunning)) return postpone('a member is unreachable')
        if (peers.some(({ isDefragmenting }) => isDefragmenting)) return retry()
        logger.info('starting automatic defragmentation', sizes)
        await defragmenter.defragment(signal)
        return this.#pause(fileBytes - quota.fileBytes >= reclaimableBytes / 2)
      })
    } catch (error) {
      if (signal.aborted) return 1
      const checks = this.#pause(false)
      logger.warn('failed automatic defragmentation', { error: messageOf(error), pause: `${checks}s` })
      return checks
    }
  }

  #pause(hasGained: boolean): number {
    this.#policy.ran()
    this.#postponedFor = undefined
    this.#pauseChecks = hasGained ? PAUSE_CHECKS : Math.min(2 * this.#pauseChecks, PAUSE_CHECKS_MAX)
    return this.#pauseChecks
  }
}
