import { ApiError, hexId } from '@etcd-ts/api'
import type { Member } from '@etcd-ts/data-dir'
import type { LeaseClock } from '../../state-machine/lease/lease-clock.ts'
import type { Logger } from '../../common/log/index.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import { type PeerReleases, includesEtcd } from '../../consensus/membership/peer-releases.ts'
import { withRanks } from '../../consensus/membership/successor.ts'
import { type PeerProgress, type PeerReport, type PeerReportParts, peersSpace } from '../peer-view.ts'
import type { Tasks } from '../../consensus/raft/tasks.ts'
import { diskFullTimeout } from '../../consensus/raft/timeouts.ts'
import type { PeerTransport } from '../../consensus/raft/transport.ts'
import { type Condition, DIVERGED, passesHealthChecks, rejectsRequests } from '../../api/condition.ts'
import {
  type HandOver,
  INITIAL_STATE,
  type Settings,
  type State,
  causeOf,
  conditionOf,
  decide,
  isAside,
  isReluctant,
  stallIn,
  surveyIntervalMs,
} from './decide.ts'
import { ETCD_SYNC, type Survey, progressOf } from './substitutes.ts'
import { type Sample, type Stall, Waits, type WaitsParts, isDisk } from './waits.ts'

/** On a full disk, pending writes get this many stall timeouts, because their clients cannot repeat them. */
const FULL_WRITE_TIMEOUT = 2.5

/** What the log says that a stalled member does. */
const actions: Record<Exclude<Condition['is'], 'joining' | 'serving' | 'diverged'>, string> = {
  reporting: 'doing nothing, because of --auto-step-aside=false',
  stalled: 'no other member can take over',
  advising: 'failing its health checks',
  refusing: 'sending its clients to other members',
  outOfSpace: 'sending its clients to other members',
}

export interface StepAsideParts extends WaitsParts, PeerReportParts, Settings {
  readonly cluster: Pick<Cluster, 'id' | 'othersThan' | 'voters'>
  readonly transport: Pick<PeerTransport, 'activeSinceMs' | 'largeReads' | 'postedProposal'>
  readonly peerReleases: Pick<PeerReleases, 'releaseOf'>
  readonly divergence: { readonly isAside: boolean }
  readonly leaseClock: LeaseClock
  readonly tasks: Tasks
  readonly logger: Logger
}

/**
 * Keeps the member's `condition`: it passes samples and the responses of the peers to `decide`, and carries out the result.
 * The member votes and appends in every condition, so no quorum depends on this.
 */
export class StepAside {
  readonly #parts: StepAsideParts
  readonly #waits: Waits
  readonly #listeners = new Set<() => void>()
  #condition: Condition
  #state = INITIAL_STATE
  /** The latest one. Set by `start`. */
  #sample!: Sample
  /** Infinity while the peers are being asked. */
  #surveyedMs = -Infinity

  constructor(parts: StepAsideParts) {
    this.#parts = parts
    this.#waits = new Waits(parts)
    this.#condition = parts.divergence.isAside ? DIVERGED : { is: 'joining' }
  }

  start(): void {
    this.#sample = this.#waits.sample()
    this.#parts.tasks.every(this.#parts.heartbeatMs, () => this.#tick())
  }

  /** Ends `joining`. The member has just applied an entry of its own, so any stall is over. */
  joined(): void {
    this.#enter({ ...this.#state, hasJoined: true, trouble: undefined })
  }

  /** Derives the condition again, without waiting for the next sample. */
  update(): void {
    this.#enter(this.#state)
  }

  get condition(): Condition {
    return this.#condition
  }

  /** Calls `listener` when `condition.is` has changed. @returns a function that unsubscribes */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /** The response to a peer's survey. */
  report(): PeerProgress {
    return {
      isServing: this.#condition.is === 'serving' && this.#keepsUp(),
      slowestWorkMs: Math.round(this.#waits.slowestWorkMs),
      connected: this.#connected().length,
      electionTimeoutMs: this.#parts.electionTimeoutMs,
    }
  }

  #keepsUp(): boolean {
    const { loop, stallMs } = this.#parts
    const { isLagging, waits } = this.#sample
    return loop.hearsLeader && !isLagging && waits.every(({ ms }) => ms < stallMs / 2)
  }

  #connected(): Member[] {
    const { memberId, cluster, transport } = this.#parts
    return cluster.voters().filter(({ id }) => id !== memberId && transport.activeSinceMs(id) !== undefined)
  }

  #tick(): void {
    const parts = this.#parts
    const { loop, leaseClock, tasks, stallMs } = parts
    const sample = (this.#sample = this.#waits.sample())
    const isWaiting = sample.waits.length > 0
    // A follower cannot tell an idle cluster from one whose entries do not reach it.
    if (isWaiting || !loop.isLeader) loop.probeCommit(isWaiting ? stallMs / 2 : stallMs)
    this.#decide()
    const stall = stallIn(parts, this.#state, sample)
    leaseClock.tick(stall !== undefined && !passesHealthChecks(this.#condition))
    if (stall !== undefined && sample.space !== 'free') this.#expireForFullDisk()
    if (this.#mayEtcdBeSyncing()) loop.postponeQuorumCheck()
    if (sample.nowMs - this.#surveyedMs > surveyIntervalMs(parts, this.#state, sample))
      tasks.track(this.#survey(stall).catch((error: unknown) => tasks.fail(error)))
  }

  #decide(survey?: Survey): void {
    const { state, handOver } = decide(this.#parts, this.#state, this.#sample, survey)
    this.#enter(state)
    if (handOver !== undefined) this.#handOver(handOver)
  }

  #enter(state: State): void {
    const { memberId, loop, divergence, logger } = this.#parts
    const sample = this.#sample
    const was = this.#condition.is
    const trouble = state.trouble ?? this.#state.trouble
    this.#state = state
    this.#condition = divergence.isAside ? DIVERGED : conditionOf(this.#parts, state, sample)
    loop.setReluctant(divergence.isAside || isReluctant(this.#parts, state, sample))
    const { is } = this.#condition
    if (is === was || is === 'joining') return
    if (trouble !== undefined && was !== 'joining' && is !== 'diverged') {
      const fields = {
        'local-member-id': hexId(memberId),
        stalled: `${(sample.nowMs - trouble.sinceMs).toFixed(0)}ms`,
      }
      if (is === 'serving') logger.info('this member is no longer stalled', fields)
      else
        logger.warn(`this member has stalled; ${actions[is]}`, {
          ...fields,
          cause: causeOf(trouble.stage, sample),
        })
    }
    for (const listener of this.#listeners) listener()
  }

  #handOver({ how, successor }: HandOver): void {
    const { memberId, loop, logger } = this.#parts
    // The sample may predate an election, and a follower would forward the transfer to the new leader.
    if (!loop.leadsIn(this.#sample.term)) return
    const fields = { 'local-member-id': hexId(memberId), 'transferee-member-id': hexId(successor) }
    if (this.#sample.space !== 'free') logger.warn('the disk is full; transferring leadership', fields)
    else if (this.#state.trouble?.stage !== 'wal')
      logger.warn('this member has stalled; transferring leadership', fields)
    else {
      const stalled = `${loop.syncStalledMs.toFixed(0)}ms`
      logger.warn('WAL sync has stalled; transferring leadership', { ...fields, stalled })
    }
    if (how === 'transfer') loop.transferLeader(successor)
    else loop.stepDown(successor)
  }

  /** etcd would have exited, so pending requests fail while their clients still have time to try another member. */
  #expireForFullDisk(): void {
    const { memberId, loop, stallMs, heartbeatMs } = this.#parts
    const isRejecting = rejectsRequests(this.#condition)
    const isBehind = this.#sample.appliedIndex < this.#sample.clusterIndex
    if (isBehind || isRejecting)
      loop.expireReads(isRejecting ? heartbeatMs : stallMs, () =>
        isBehind ? diskFullTimeout(memberId) : new ApiError('timeout'),
      )
    if (isRejecting) loop.expireProposals(FULL_WRITE_TIMEOUT * stallMs)
  }

  /** etcd responds to no heartbeat during a sync. If all disks are slow, another leader would fare no better. */
  #mayEtcdBeSyncing(): boolean {
    const { loop, cluster, peerReleases, stallMs, heartbeatMs } = this.#parts
    const isSlow = loop.syncStalledMs > heartbeatMs && loop.syncStalledMs < ETCD_SYNC * stallMs
    return isSlow && !isAside(this.#state.trouble) && includesEtcd(cluster.voters(), peerReleases)
  }

  async #survey(stall: Stall | undefined): Promise<void> {
    const { memberId, cluster, loop, transport, tasks, clock, stallMs } = this.#parts
    const voters = cluster.voters()
    const askedMs = clock.monotonicMs()
    this.#surveyedMs = Infinity
    const responses = await this.#ask(
      stall !== undefined && isDisk(stall.stage) && !isAside(this.#state.trouble),
    )
    this.#surveyedMs = askedMs
    if (tasks.isStopped) return
    const nowMs = clock.monotonicMs()
    this.#decide({
      stall,
      hasHeartbeats: loop.isLeader ? loop.probe.isAnsweredSince(askedMs - stallMs / 2) : loop.hearsLeader,
      quorum: Math.floor(voters.length / 2) + 1,
      otherVoters: voters.filter(({ id }) => id !== memberId).length,
      peers: withRanks(responses, this.#parts).map((peer) => ({
        ...peer,
        match: loop.matchOf(peer.id) ?? 0,
        connectedMs: nowMs - (transport.activeSinceMs(peer.id) ?? nowMs),
      })),
    })
  }

  /** @param needsOne once a voter says that it serves, the others are waited for only briefly: a slow sync would be over by then */
  async #ask(needsOne: boolean): Promise<PeerReport[]> {
    const { clock, stallMs, heartbeatMs } = this.#parts
    const voters = this.#connected()
    const peers = voters.map(({ id }): PeerReport => ({ id, space: 'unreachable' }))
    await new Promise((resolve, reject) => {
      const responses = voters.map(async (voter, at) => {
        peers[at] = (await peersSpace(this.#parts, [voter], stallMs))[0]!
        if (needsOne && progressOf(peers[at])?.isServing) void clock.sleep(heartbeatMs).then(resolve)
      })
      Promise.all(responses).then(resolve, reject)
    })
    return peers
  }
}
