import { hexId } from '@etcd-ts/api'
import type { Member } from '@etcd-ts/data-dir'
import { type Clock, type Random, messageOf } from '@etcd-ts/platform'
import type { ServerConfig } from '../../common/config/index.ts'
import type { Logger } from '../../common/log/index.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import { type RankParts, withRanks } from '../../consensus/membership/successor.ts'
import type { Tasks } from '../../consensus/raft/tasks.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import type { MaintenanceTurn } from '../maintenance-turn.ts'
import type { PeerState } from '../peer-view.ts'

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

export interface RowRepairParts extends RankParts {
  readonly config: Pick<ServerConfig, 'autoRepair'>
  readonly memberId: bigint
  readonly cluster: Pick<Cluster, 'voters' | 'isLearner'>
  readonly resync: { repairFrom(peer: Member, signal: AbortSignal): Promise<boolean> }
  readonly turn: MaintenanceTurn
  readonly loop: RankParts['loop'] & Pick<RaftLoop, 'hearsLeader'>
  readonly tasks: Pick<Tasks, 'signal' | 'fail'>
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

/** Repairs a member with a corrupt row, which keeps running for as long as the quorum needs it. */
export class RowRepair {
  isCorrupt = false
  readonly #parts: RowRepairParts

  constructor(parts: RowRepairParts) {
    this.#parts = parts
  }

  /** Stops the member with `error` once it can be spared, unless a peer's database has replaced its own by then. */
  async run(error: Error): Promise<void> {
    const { config, turn, tasks, clock, random, logger } = this.#parts
    this.isCorrupt = true
    if (!config.autoRepair) return logSkippedRepair(logger)
    // By peer, so that one that fails does not delay the fetch from one that has just come back.
    const retries = new Map<bigint, { dueRound: number; pauseRounds: number }>()
    for (let round = 0; !tasks.signal.aborted; round++) {
      const sources = await turn.claim('repair', (peers) => {
        if (this.#canBeSpared(peers)) tasks.fail(error)
        return this.#sourcesAmong(peers)
      })
      if (tasks.signal.aborted) return
      if (round % ROUNDS_PER_WARNING === 0)
        logger.warn('serving the intact rows, because the quorum needs this member', {
          advice:
            'start the members that are down, and keep this one running: it may not start again without them (docs/operations/recovery.md)',
        })
      for (const peer of sources) {
        const { dueRound, pauseRounds } = retries.get(peer.id) ?? { dueRound: 0, pauseRounds: 2 }
        if (round < dueRound) continue
        if (await this.#repairFrom(peer)) {
          this.isCorrupt = false
          return
        }
        retries.set(peer.id, {
          dueRound: round + pauseRounds,
          pauseRounds: Math.min(2 * pauseRounds, ROUNDS_PER_FETCH_MAX),
        })
      }
      await clock.sleep(RETRY_MS + random.below(RETRY_MS), tasks.signal)
    }
  }

  /** A stalled peer still responds, but may acknowledge no entries. Relying on it would stop all writes during the repair. */
  #canBeSpared(peers: readonly PeerState[]): boolean {
    const { memberId, cluster } = this.#parts
    const voters = cluster.voters()
    const running = peers.filter(
      ({ member, isRunning }) => isRunning && voters.some(({ id }) => id === member.id),
    )
    const serving = running.filter(({ isStalled }) => !isStalled)
    // A peer that waits for a snapshot stays stalled while all that could send one are corrupt. One of them has to stop and
    // fetch its lost rows, even if writes pause meanwhile.
    const areAllCorrupt = serving.length > 0 && serving.every(({ repairState }) => repairState !== undefined)
    const staying = (areAllCorrupt ? running : serving).filter(({ repairState }) => repairState !== 'leaving')
    return staying.length > voters.length / 2 || cluster.isLearner(memberId)
  }

  /**
   * The peers to fetch a database from, voters first. A fetch suspends apply, so a stalled source would stall this member too.
   * Without a leader, all peers count as stalled, and there is nothing to apply.
   */
  #sourcesAmong(peers: readonly PeerState[]): Member[] {
    const { hearsLeader } = this.#parts.loop
    const sources = peers
      .filter(
        ({ isRunning, isStalled, repairState }) =>
          isRunning && repairState === undefined && !(isStalled && hearsLeader),
      )
      .map(({ member }) => member)
    // A leader transfers its leadership to the source.
    return withRanks(sources, this.#parts).sort(
      (a, b) => Number(a.isLearner) - Number(b.isLearner) || a.rank - b.rank,
    )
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
}
