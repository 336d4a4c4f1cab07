import { etcdserverpb, hexId } from '@etcd-ts/api'
import type { Member } from '@etcd-ts/data-dir'
import { type Clock, messageOf } from '@etcd-ts/platform'
import type { ServerConfig } from '../common/config/index.ts'
import type { Logger } from '../common/log/index.ts'
import type { LeaderTransfer } from '../consensus/membership/leader-transfer.ts'
import { type PeerReleases, leaderRankOf } from '../consensus/membership/peer-releases.ts'
import { connectedVoters } from '../consensus/membership/successor.ts'
import type { RaftLoop } from '../consensus/raft/raft-loop.ts'
import type { PeerTransport } from '../consensus/raft/transport.ts'
import type { Alarms } from '../state-machine/apply/alarms.ts'
import { type PeerReportParts, type PeerState, peerStates } from './peer-view.ts'

/** A voter must be fit in this many checks in a row. Each attempt doubles the number, so that a flapping voter causes few elections. */
const FIT_CHECKS = 5
const FIT_CHECKS_MAX = 600

export interface HandBackParts extends PeerReportParts {
  readonly config: Pick<ServerConfig, 'leaderRank'>
  readonly loop: Pick<RaftLoop, 'isLeader' | 'term' | 'leadsIn' | 'committedIndex' | 'matchOf'>
  readonly transport: Pick<PeerTransport, 'activeSinceMs'>
  readonly peerReleases: Pick<PeerReleases, 'releaseOf'>
  readonly leaderTransfer: Pick<LeaderTransfer, 'toOneOf'>
  readonly alarms: Pick<Alarms, 'list'>
  /** The interval between two checks. */
  readonly stallMs: number
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Transfers leadership to a voter with a lower `--leader-rank`. Elections ignore ranks, because the member with the highest
 * may have the only log that can win.
 *
 * @see docs/operations/sites.md
 */
export class HandBack {
  readonly #parts: HandBackParts
  /** For each voter, in how many of the latest checks it was fit. */
  #fitChecks = new Map<bigint, number>()
  #neededChecks = FIT_CHECKS

  constructor(parts: HandBackParts) {
    this.#parts = parts
  }

  /** Runs until `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { config, loop, clock, stallMs } = this.#parts
    if (config.leaderRank === 0) return
    let checksAsFollower = 0
    for (let index = loop.committedIndex; await clock.sleep(stallMs, signal); index = loop.committedIndex) {
      checksAsFollower = loop.isLeader ? 0 : checksAsFollower + 1
      if (checksAsFollower >= FIT_CHECKS_MAX) this.#neededChecks = FIT_CHECKS
      const fit = loop.isLeader ? await this.#fitVoters(index) : []
      this.#fitChecks = new Map(fit.map(({ id }) => [id, (this.#fitChecks.get(id) ?? 0) + 1]))
      const steady = fit.filter(({ id }) => this.#fitChecks.get(id)! >= this.#neededChecks)
      if (steady.length > 0 && !signal.aborted) await this.#transferTo(steady, signal)
    }
  }

  /** The voters of a lower rank that could lead now. @param index what was committed one check ago */
  async #fitVoters(index: number): Promise<Member[]> {
    const { memberId, config, cluster, loop, peerReleases, alarms } = this.#parts
    const { term } = loop
    const others = cluster.othersThan(memberId)
    const connected = connectedVoters(others, this.#parts).map(({ id }) => id)
    const diverged = alarms.list(etcdserverpb.AlarmType.CORRUPT).map(({ memberID }) => memberID)
    const preferred = others
      .filter(({ id }) => connected.includes(id) && leaderRankOf(id, peerReleases) < config.leaderRank)
      .filter(({ id }) => (loop.matchOf(id) ?? 0) >= index && !diverged.includes(id))
    const states = await peerStates(this.#parts, preferred)
    if (!loop.leadsIn(term)) return []
    return states.filter((peer) => canLead(peer, connected.length)).map(({ member }) => member)
  }

  async #transferTo(voters: readonly Member[], signal: AbortSignal): Promise<void> {
    const { memberId, config, leaderTransfer, logger } = this.#parts
    const fields = { 'local-member-id': hexId(memberId), 'leader-rank': config.leaderRank }
    this.#fitChecks.clear()
    this.#neededChecks = Math.min(2 * this.#neededChecks, FIT_CHECKS_MAX)
    logger.info('a voter of a lower rank can lead; transferring leadership', fields)
    try {
      await leaderTransfer.toOneOf(voters, signal)
    } catch (error) {
      logger.warn('leadership transfer failed', { ...fields, error: messageOf(error) })
    }
  }
}

/** etcd does not report on itself, so it only has to respond. @param connected the number of voters that the leader reaches */
function canLead({ isRunning, isStalled, repairState, report }: PeerState, connected: number): boolean {
  // `isDefragmenting` is no obstacle: a member serves meanwhile, and also reports it for each attempt that it postpones.
  if (!isRunning || isStalled || repairState !== undefined) return false
  return report?.isDiskFull !== true && (report?.progress?.connected ?? connected) >= connected
}
