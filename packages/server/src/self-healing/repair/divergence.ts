/**
 * What a member does when its data may differ from the others'. A report is only a reason to compare: the member acts on its own
 * comparison, so a stale or false report costs one hash.
 *
 *     a mismatch of compaction hashes ─┬─► compare ─► a majority differs ─► step aside ─► resync
 *     a disarmed CORRUPT alarm ────────┘
 *
 * @see docs/internals/decisions/0036-divergence.md
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { etcdserverpb, hexId } from '@etcd-ts/api'
import type { Backend } from '@etcd-ts/backend'
import { type Member, clearMark, hasMark, setMark } from '@etcd-ts/data-dir'
import { messageOf } from '@etcd-ts/platform'
import { rejectsMethod, sendError } from '../../api/http/responses.ts'
import type { ServerConfig } from '../../common/config/index.ts'
import { CLUSTER_HEADER } from '../../consensus/membership/ask-peer.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { LeaderTransfer } from '../../consensus/membership/leader-transfer.ts'
import type { Proposer } from '../../consensus/raft/proposer.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import type { Alarms } from '../../state-machine/apply/alarms.ts'
import { type MajorityParts, findMajority } from '../../state-machine/corruption/majority.ts'
import { peerStates } from '../peer-view.ts'
import { MISMATCH_PATH, MismatchReports, type MismatchReportsParts, Verdict } from './mismatch-reports.ts'
import type { Resync } from './resync.ts'

const { DEACTIVATE } = etcdserverpb.AlarmAction
const { CORRUPT } = etcdserverpb.AlarmType

const ROUND_MS = 1000
/** An attempt makes all voters hash their stores, or one send its database. So the pause after each failure doubles, up to this. */
const PAUSE_ROUNDS_MAX = 60

const ADVICE = 'see "Data inconsistency" in docs/operations/recovery.md'

export interface DivergenceParts extends MajorityParts, MismatchReportsParts {
  readonly config: Pick<ServerConfig, 'autoRepair'>
  readonly cluster: Cluster
  readonly backend: Backend
  readonly loop: MajorityParts['loop'] & Pick<RaftLoop, 'isLeader' | 'committedIndex' | 'matchOf'>
  readonly alarms: Pick<Alarms, 'corrupt' | 'isCorrupt'>
  readonly leaderTransfer: Pick<LeaderTransfer, 'toOneOf'>
  readonly proposer: Pick<Proposer, 'alarm'>
  readonly resync: Pick<Resync, 'resyncFrom'>
  /** Called when `isAside` has changed. A resync may be over before anything would poll it. */
  onAsideChange(): void
}

export class Divergence {
  /** Whether the member must not serve its data. It follows the mark `stateDiverged`, which a snapshot can also bring or remove. */
  isAside: boolean
  readonly #parts: DivergenceParts
  /** The compaction of the last mismatch that named this member, and that of the last one after which it has compared its data. */
  #reportedRevision: number | undefined
  #comparedRevision: number | undefined
  /** The result of that comparison, once any resync has finished. */
  #verdict: Verdict = Verdict.pending
  /** The majority that contradicts this member. It is kept so that one of them suffices for the resync. */
  #sourceIds: readonly bigint[] = []

  constructor(parts: DivergenceParts) {
    this.#parts = parts
    this.isAside = this.#isMarked
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#parts
    const reports = new MismatchReports(this.#parts, (revision) => this.reportMismatch(revision))
    for (let round = 0, dueRound = 0, pauseRounds = 1; await clock.sleep(ROUND_MS, signal); round++) {
      reports.send(signal)
      let isSettled = false
      try {
        this.#readMark()
        if (round < dueRound) continue
        isSettled = await this.#attempt(signal)
      } catch (error) {
        const work =
          this.#sourceIds.length === 0 ? 'compare the data with the other members' : 'resync the database'
        if (!signal.aborted) logger.warn(`failed to ${work}`, { error: messageOf(error) })
      }
      pauseRounds = isSettled ? 1 : Math.min(2 * pauseRounds, PAUSE_ROUNDS_MAX)
      dueRound = round + pauseRounds
    }
  }

  /** Makes the member compare its data, once for each compaction whose hashes differ. */
  reportMismatch(revision: number): Verdict {
    if (!this.#parts.config.autoRepair) return Verdict.pending
    this.#reportedRevision = revision
    return this.isAside || revision !== this.#comparedRevision ? Verdict.pending : this.#verdict
  }

  /** @returns false for another path */
  handle(request: IncomingMessage, response: ServerResponse): boolean {
    if (request.url?.startsWith(MISMATCH_PATH) !== true) return false
    if (rejectsMethod(request, response, ['POST'])) return true
    const revision = Number(request.url.slice(MISMATCH_PATH.length))
    if (request.headers[CLUSTER_HEADER] !== hexId(this.#parts.cluster.id))
      sendError(response, 412, 'cluster ID mismatch')
    else if (!Number.isSafeInteger(revision)) sendError(response, 400, 'invalid revision')
    else response.writeHead(this.reportMismatch(revision)).end()
    return true
  }

  get #isMarked(): boolean {
    const { config, backend } = this.#parts
    return config.autoRepair && hasMark(backend, 'stateDiverged')
  }

  #readMark(): void {
    const wasAside = this.isAside
    this.isAside = this.#isMarked
    if (!this.isAside) this.#sourceIds = []
    if (this.isAside !== wasAside) this.#parts.onAsideChange()
  }

  /** @returns false if the next attempt should be delayed */
  async #attempt(signal: AbortSignal): Promise<boolean> {
    const { cluster, backend, alarms } = this.#parts
    const isReported = this.#reportedRevision !== this.#comparedRevision
    if (!this.isAside && !isReported && !hasMark(backend, 'stateInDoubt')) return true
    const sources = (): Member[] => cluster.members().filter(({ id }) => this.#sourceIds.includes(id))
    try {
      if (sources().length === 0) await this.#compare()
    } finally {
      if (this.isAside && sources().length === 0) await this.#giveUpLeadership()
    }
    if (sources().length === 0) return !this.isAside
    await this.#transferLeadership(sources())
    // An alarm leaves the decision to an operator, who disarms it.
    if (alarms.corrupt && !hasMark(backend, 'stateInDoubt')) return true
    return this.#resync(sources(), signal)
  }

  /** A diverged leader sends no snapshots, so a follower that needs one could never take part in the comparison. */
  async #giveUpLeadership(): Promise<void> {
    const { loop, logger } = this.#parts
    if (!loop.isLeader) return
    const serving = (await peerStates(this.#parts)).filter(
      ({ isRunning, isStalled }) => isRunning && !isStalled,
    )
    await this.#transferLeadership(serving.map(({ member }) => member)).catch((error: unknown) =>
      logger.warn('leadership transfer failed', { error: messageOf(error) }),
    )
  }

  /** Passes over the peers that are behind, because they may need a snapshot. */
  #transferLeadership(peers: readonly Member[]): Promise<void> {
    const { loop, leaderTransfer } = this.#parts
    return leaderTransfer.toOneOf(peers.filter(({ id }) => (loop.matchOf(id) ?? 0) >= loop.committedIndex))
  }

  async #compare(): Promise<void> {
    const { memberId, config, backend, alarms, proposer, logger } = this.#parts
    const fields = { 'local-member-id': hexId(memberId) }
    const revision = this.#reportedRevision
    const wasDisarmed = hasMark(backend, 'stateInDoubt')
    const majority = await findMajority(this.#parts)
    this.#comparedRevision = revision
    this.#verdict = majority.is === 'missing' ? Verdict.noMajority : Verdict.same
    if (majority.is === 'different') {
      this.#sourceIds = majority.memberIds
      if (!config.autoRepair) return
      logger.error(
        'the data of this member differs from the majority; sending its clients to other members',
        {
          ...fields,
          'majority-member-ids': majority.memberIds.map(hexId),
        },
      )
      setMark(backend, 'stateDiverged')
      this.#readMark()
      await backend.commit()
      return
    }
    if (wasDisarmed) clearMark(backend, 'stateInDoubt')
    if (majority.is === 'missing') {
      logger.error('cannot resync the database; no majority of members has the same data', {
        ...fields,
        advice: ADVICE,
      })
      return
    }
    clearMark(backend, 'stateDiverged')
    this.#readMark()
    logger.info('the data of this member matches the majority', fields)
    // A check that started before the resync may have raised the alarm again for the old data.
    if (wasDisarmed && alarms.isCorrupt(memberId))
      await proposer.alarm({ action: DEACTIVATE, memberID: memberId, alarm: CORRUPT })
  }

  /** @returns false if all sources run etcd @throws the error of the last source that has failed */
  async #resync(sources: readonly Member[], signal: AbortSignal): Promise<boolean> {
    const { memberId, backend, resync, logger } = this.#parts
    const fields = { 'local-member-id': hexId(memberId) }
    const errors: unknown[] = []
    for (const source of sources) {
      const wasDisarmed = hasMark(backend, 'stateInDoubt')
      const keptPath = await resync
        .resyncFrom(source, signal)
        .catch((error: unknown) => void errors.push(error))
      signal.throwIfAborted()
      if (keptPath === undefined) continue
      logger.warn('resynced the database', {
        ...fields,
        'remote-member-id': hexId(source.id),
        'previous-database': keptPath,
        advice: `delete that file once you know that the majority was right; ${ADVICE}`,
      })
      if (wasDisarmed) setMark(backend, 'stateInDoubt') // the next round verifies the new database
      this.#sourceIds = []
      this.#readMark()
      return true
    }
    if (errors.length > 0) throw errors.at(-1)
    clearMark(backend, 'stateInDoubt')
    logger.error(
      'only members that run etcd have the correct data: remove this member and add it again',
      fields,
    )
    return false
  }
}
