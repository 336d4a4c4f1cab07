import { hexId } from '@etcd-ts/api'
import type { Member } from '@etcd-ts/data-dir'
import { type Clock, type Random, messageOf } from '@etcd-ts/platform'
import type { ServerConfig } from '../../common/config/index.ts'
import type { Logger } from '../../common/log/index.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import { type PeerHttp, addressedTo } from '../../consensus/membership/peer-http.ts'
import type { Tasks } from '../../consensus/raft/tasks.ts'

/** In the response to `/members`: `RepairTurn.state`. */
export const REPAIR_HEADER = 'x-etcd-ts-repair'
const TIMEOUT_MS = 1000
const RETRY_MS = 1000
const ROUNDS_PER_WARNING = 60
/** Most failures are brief, but a fetch suspends apply. So the pause after each one doubles, up to this. */
const ROUNDS_PER_FETCH_MAX = 60

/** The report of a member that would repair its database, if its flags allowed that. */
export function logSkippedRepair(logger: Logger): void {
  logger.error('not repairing the database, because of --auto-repair=false', {
    advice:
      'restart this member without that flag while the others are running, or replace it (docs/operations/recovery.md)',
  })
}

export interface RepairTurnParts {
  readonly config: Pick<ServerConfig, 'autoRepair'>
  readonly memberId: bigint
  readonly cluster: Pick<Cluster, 'id' | 'voters' | 'othersThan' | 'isLearner'>
  readonly resync: { repairFrom(peer: Member, signal: AbortSignal): Promise<boolean> }
  readonly peerHttp: PeerHttp
  readonly tasks: Pick<Tasks, 'signal' | 'fail'>
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

/**
 * Keeps a member with a corrupt row running for as long as the quorum needs it.
 *
 * Invariant: two members never stop in reliance on each other. Each says that it is `leaving` before it asks, and until it
 * has decided, so at least one of them hears that from the other.
 */
export class RepairTurn {
  state: 'leaving' | 'corrupt' | undefined
  readonly #parts: RepairTurnParts

  constructor(parts: RepairTurnParts) {
    this.#parts = parts
  }

  /** Stops the member with `error` once it can be spared, unless a peer's database has replaced its own by then. */
  async wait(error: Error): Promise<void> {
    const { config, memberId, cluster, tasks, clock, random, logger } = this.#parts
    if (!config.autoRepair) {
      this.state = 'corrupt'
      return logSkippedRepair(logger)
    }
    // By peer, so that one that fails does not delay the fetch from one that has just come back.
    const retries = new Map<bigint, { dueRound: number; pauseRounds: number }>()
    for (let round = 0; !tasks.signal.aborted; round++) {
      this.state = 'leaving'
      const voters = cluster.voters()
      const others = cluster
        .othersThan(memberId)
        .toSorted((a, b) => Number(a.isLearner) - Number(b.isLearner))
      const states = await Promise.all(others.map((peer) => this.#stateOf(peer)))
      const staying = others.filter(({ isLearner }, i) => !isLearner && states[i] !== 'leaving').length
      if (staying > voters.length / 2 || cluster.isLearner(memberId)) return tasks.fail(error)
      this.state = 'corrupt'
      if (round % ROUNDS_PER_WARNING === 0)
        logger.warn('serving the intact rows, because the quorum needs this member', {
          advice:
            'start the members that are down, and keep this one running: it may not start again without them (docs/operations/recovery.md)',
        })
      for (const peer of others.filter((_, i) => states[i] === undefined)) {
        const { dueRound, pauseRounds } = retries.get(peer.id) ?? { dueRound: 0, pauseRounds: 2 }
        if (round < dueRound) continue
        if (await this.#repairFrom(peer)) return (this.state = undefined)
        retries.set(peer.id, {
          dueRound: round + pauseRounds,
          pauseRounds: Math.min(2 * pauseRounds, ROUNDS_PER_FETCH_MAX),
        })
      }
      await clock.sleep(RETRY_MS + random.below(RETRY_MS), tasks.signal)
    }
  }

  async #repairFrom(peer: Member): Promise<boolean> {
    const { resync, tasks, logger } = this.#parts
    try {
      if (tasks.signal.aborted || !(await resync.repairFrom(peer, tasks.signal))) return false
      logger.info('repaired the database', { 'remote-member-id': hexId(peer.id) })
      return true
    } catch (error) {
      logger.warn('failed to resync the database', { error: messageOf(error) })
      return false
    }
  }

  /** A member that takes no part in Raft counts as leaving. */
  async #stateOf({ id, peerUrls }: Member): Promise<string | undefined> {
    const { cluster, peerHttp } = this.#parts
    const asked = peerUrls.map((url) =>
      peerHttp.request({ url: `${url}/members`, headers: addressedTo(id), timeoutMs: TIMEOUT_MS }),
    )
    const response = await Promise.any(asked).catch(() => undefined)
    const isRunning = response?.status === 200 && response.headers['x-etcd-cluster-id'] === hexId(cluster.id)
    return isRunning ? response.headers[REPAIR_HEADER] : 'leaving'
  }
}
