import { ApiError, hexId, statusTable } from '@etcd-ts/api'
import type { Member } from '@etcd-ts/data-dir'
import { GrpcError } from '@etcd-ts/grpc'
import type { LeaseClock } from '../lease/lease-clock.ts'
import type { Logger } from '../log/index.ts'
import type { Cluster } from '../membership/cluster.ts'
import type { PeerReleases } from '../membership/peer-releases.ts'
import type { DiskGuard } from '../quota/disk-guard.ts'
import { type PeerProgress, type PeerSpace, type PeerSpaceParts, peersSpace } from '../quota/peer-space.ts'
import type { Tasks } from '../raft/tasks.ts'
import { diskFullTimeout } from '../raft/timeouts.ts'
import type { PeerTransport } from '../raft/transport.ts'
import type { WaitingWrites } from '../raft/waiting-writes.ts'
import { isAmongTheLast, isDisk, progressOf, substitutesIn } from './substitutes.ts'
import { CATCH_UP, type Stage, type Stall, Waits, type WaitsParts } from './waits.ts'

// Durations, in stall timeouts.
/** A stall of this length fails readiness, even if no other member can take over. */
const UNREADY = 3
/** A bad network works now and then, so a member returns only after this long without such a stall. */
const RETURN = 2
/** On a member that has stepped aside, pending writes get this long, because their clients cannot repeat them. */
const WRITE_TIMEOUT = 2.5
/** After stepping down, the others have this long to elect a leader first. */
const RELUCTANCE = 3
/** After a partition, all connections are back within this time. */
const RECONNECT = 2
/** The longest sync of a leader that excuses the silence of followers that run etcd. */
const ETCD_SYNC = 5
/** The pause between transfers for a nearly full disk, in space checks. A leader accepts no proposals during a transfer. */
const FULL_PAUSE_CHECKS = 10

const causes: Record<Stage, string> = {
  wal: 'waiting for the disk to sync the WAL',
  database: 'waiting for the disk to commit the database',
  replacement: 'waiting for the database to be replaced',
  audit: 'waiting for the audit log to be written',
  leader: 'waiting for a response from the leader',
  entries: "waiting for the leader's entries or snapshot",
  commit: 'waiting for a quorum to acknowledge entries',
}

export interface ProgressParts extends WaitsParts, PeerSpaceParts {
  readonly cluster: Pick<Cluster, 'id' | 'othersThan' | 'voters'>
  readonly transport: Pick<PeerTransport, 'activeSinceMs'>
  readonly peerReleases: Pick<PeerReleases, 'releaseOf'>
  readonly diskGuard: Pick<DiskGuard, 'problem'>
  readonly dataWrites: Pick<WaitingWrites, 'error'>
  readonly leaseClock: LeaseClock
  readonly readiness: { readonly isReady: boolean }
  readonly tasks: Tasks
  readonly logger: Logger
  readonly spaceCheckMs: number
}

interface Trouble {
  readonly sinceMs: number
  stage: Stage
  /** When the stall was last seen, and what the member has to apply before it returns. */
  seenMs: number
  index: number
}

/**
 * Makes a member that has stalled step aside, if others can serve its clients, and return when it can. It still votes and
 * appends meanwhile, so no quorum depends on this.
 *
 * @see docs/internals/decisions/0031-stepping-aside.md
 */
export class Progress {
  /** Whether the member rejects what needs the log. */
  isAside = false
  /** Whether the member's disk is nearly full, and that of another voter is not. */
  hasRoomElsewhere = false
  readonly #parts: ProgressParts
  readonly #waits: Waits
  readonly #listeners = new Set<() => void>()
  /** Set while the member fails readiness. */
  #trouble: Trouble | undefined
  /** Infinity while the peers are being asked. */
  #nextSurveyMs = 0
  #nextTransferMs = 0
  /** The term in which the member has tried a transfer during its present stall. */
  #transferTerm: number | undefined
  #steppedDownMs = -Infinity
  #hadSubstitutes = false

  constructor(parts: ProgressParts) {
    this.#parts = parts
    this.#waits = new Waits(parts)
  }

  start(): void {
    this.#parts.tasks.every(this.#parts.heartbeatMs, () => this.#tick())
  }

  /** Why the member fails readiness, if it does. It names no path, because anybody may ask. */
  get problem(): string | undefined {
    if (this.#trouble === undefined) return undefined
    const seconds = Math.floor((this.#parts.clock.monotonicMs() - this.#trouble.sinceMs) / 1000)
    return `stalled for ${seconds}s: ${this.#causeOf(this.#trouble.stage)}`
  }

  /** The error for a request that the member has not begun. */
  rejection(): GrpcError {
    const { code, text } = statusTable.steppedAside
    return new GrpcError(code, `${text} (${hexId(this.#parts.memberId)}): ${this.problem}`)
  }

  report(): PeerProgress {
    const { loop, readiness, stallMs } = this.#parts
    const isWaiting = !loop.hearsLeader || this.#waits.stall(stallMs / 2) !== undefined
    return {
      isServing: readiness.isReady && !this.isAside && !isWaiting,
      slowestWorkMs: Math.round(this.#waits.slowestWorkMs),
      connected: this.#connected().length,
    }
  }

  #connected(): Member[] {
    const { memberId, cluster, transport } = this.#parts
    return cluster.voters().filter(({ id }) => id !== memberId && transport.activeSinceMs(id) !== undefined)
  }

  /** Calls `listener` when `isAside` has changed, or `problem` has come or gone. @returns a function that unsubscribes */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  get lacksSpace(): boolean {
    return (this.#parts.walWrites.error ?? this.#parts.dataWrites.error) !== undefined
  }

  #causeOf(stage: Stage): string {
    return this.lacksSpace ? 'waiting for disk space' : causes[stage]
  }

  #tick(): void {
    const { loop, leaseClock, diskGuard, tasks, clock, stallMs, heartbeatMs } = this.#parts
    const nowMs = clock.monotonicMs()
    this.#waits.sample()
    const isWaiting = this.#waits.stall(heartbeatMs) !== undefined
    // A follower cannot tell an idle cluster from one whose entries do not reach it.
    if (isWaiting || !loop.isLeader) loop.probeCommit(isWaiting ? stallMs / 2 : stallMs)
    const stall = this.#waits.stall(stallMs)
    this.#track(stall, nowMs)
    leaseClock.tick(stall !== undefined && this.#trouble !== undefined)
    this.#expireRequests(stall)
    if (this.#mayEtcdBeSyncing()) loop.postponeQuorumCheck()
    const hasBadDisk = this.isAside && isDisk(this.#trouble!.stage)
    loop.setReluctant(hasBadDisk || nowMs - this.#steppedDownMs < RELUCTANCE * stallMs)
    if (stall === undefined) this.#hadSubstitutes = false
    if (diskGuard.problem === undefined) this.hasRoomElsewhere = false
    if ((stall ?? diskGuard.problem) !== undefined && nowMs >= this.#nextSurveyMs)
      tasks.track(this.#survey(stall).catch((error: unknown) => tasks.fail(error)))
  }

  /** etcd responds to no heartbeat during a sync. If all disks are slow, another leader would fare no better. */
  #mayEtcdBeSyncing(): boolean {
    const { loop, cluster, peerReleases, stallMs, heartbeatMs } = this.#parts
    const isSlow = loop.syncStalledMs > heartbeatMs && loop.syncStalledMs < ETCD_SYNC * stallMs
    return (
      isSlow &&
      !this.isAside &&
      cluster.voters().some(({ id }) => peerReleases.releaseOf(id)?.isEtcdTs === false)
    )
  }

  #track(stall: Stall | undefined, nowMs: number): void {
    const { loop, stallMs } = this.#parts
    const trouble = this.#trouble
    // Having no leader is a state of etcd, which clients and probes already know. The audit log holds up only writes.
    const isExcused = stall?.stage === 'audit' || (stall?.stage === 'leader' && !loop.hearsLeader)
    const counts = stall !== undefined && (this.isAside || !isExcused)
    if (trouble === undefined) {
      if (counts && stall.ms >= UNREADY * stallMs) this.#set(stall, false)
    } else if (counts) {
      trouble.stage = stall.stage
      trouble.seenMs = nowMs
      trouble.index = this.#waits.clusterIndex
    } else {
      const isQuiet = isDisk(trouble.stage) || nowMs - trouble.seenMs >= RETURN * stallMs
      const hasRecovered = isQuiet && loop.appliedIndex >= trouble.index
      if (hasRecovered || !this.isAside) this.#set(undefined, false)
    }
  }

  /** Fails pending requests while their clients still have time to try another member. */
  #expireRequests(stall: Stall | undefined): void {
    const { memberId, loop, diskGuard, stallMs, heartbeatMs } = this.#parts
    if (stall === undefined) return
    const isFull = diskGuard.problem !== undefined && loop.appliedIndex < this.#waits.clusterIndex
    if (isFull || this.isAside)
      loop.expireReads(this.isAside ? heartbeatMs : stallMs, () =>
        isFull ? diskFullTimeout(memberId) : new ApiError('timeout'),
      )
    if (this.isAside) loop.expireProposals(WRITE_TIMEOUT * stallMs)
  }

  async #survey(stall: Stall | undefined): Promise<void> {
    const { memberId, cluster, loop, diskGuard, tasks, clock, stallMs } = this.#parts
    const voters = cluster.voters()
    const askedMs = clock.monotonicMs()
    this.#nextSurveyMs = Infinity
    const peers = await this.#ask(stall !== undefined && isDisk(stall.stage) && !this.isAside)
    const isUrgent = stall !== undefined && !this.isAside && stall.ms < UNREADY * stallMs
    this.#nextSurveyMs = askedMs + (isUrgent ? stallMs / 4 : stallMs)
    if (tasks.isStopped) return
    if (stall !== undefined && this.#waits.stall(stall.ms)?.stage === stall.stage) {
      const substitutes = substitutesIn({
        stall,
        stallMs,
        isLeader: loop.isLeader,
        hasHeartbeats: loop.isLeader ? loop.probe.isAnsweredSince(askedMs - stallMs / 2) : loop.hearsLeader,
        slowestWorkMs: this.#waits.slowestWorkMs,
        slowestCommitMs: this.#waits.slowestCommitMs,
        quorum: Math.floor(voters.length / 2) + 1,
        otherVoters: voters.filter(({ id }) => id !== memberId).length,
        peers,
      })
      this.#decide(stall, peers, substitutes)
    }
    this.hasRoomElsewhere = diskGuard.problem !== undefined && peers.some(canLead)
    // A leader has to append what the others forward, and would stall once its reserve is used up.
    if (this.hasRoomElsewhere) this.#handOver(peers.filter(canLead), undefined)
  }

  /** @param needsOne once a voter says that it serves, the others are waited for only briefly: a slow sync would be over by then */
  async #ask(needsOne: boolean): Promise<PeerSpace[]> {
    const { clock, stallMs, heartbeatMs } = this.#parts
    const voters = this.#connected()
    const peers = voters.map(({ id }): PeerSpace => ({ id, space: 'unreachable' }))
    await new Promise((resolve, reject) => {
      const responses = voters.map(async (voter, at) => {
        peers[at] = (await peersSpace(this.#parts, [voter], stallMs))[0]!
        if (needsOne && progressOf(peers[at])?.isServing) void clock.sleep(heartbeatMs).then(resolve)
      })
      Promise.all(responses).then(resolve, reject)
    })
    return peers
  }

  #decide(stall: Stall, peers: readonly PeerSpace[], substitutes: readonly PeerSpace[]): void {
    const mayBeOver = this.#mayBeOver(stall, substitutes)
    this.#hadSubstitutes = substitutes.length > 0
    if (substitutes.length > 0 && !mayBeOver) {
      if (!this.isAside) this.#set(stall, true)
      this.#handOver(substitutes, stall.stage)
    } else if (this.isAside && isAmongTheLast(peers)) this.#set(stall, false)
  }

  /** At the end of a partition, other peers respond before the leader does, and then the member has to catch up. */
  #mayBeOver({ stage, ms }: Stall, substitutes: readonly PeerSpace[]): boolean {
    const { transport, clock, stallMs } = this.#parts
    const isRecent = (atMs = Infinity): boolean => clock.monotonicMs() - atMs < RECONNECT * stallMs
    if (stage === 'entries') return ms < CATCH_UP * stallMs && this.#waits.isCatchingUp
    if (stage !== 'leader') return false
    return !this.#hadSubstitutes || substitutes.every(({ id }) => isRecent(transport.activeSinceMs(id)))
  }

  /** @param stage undefined if the disk is nearly full */
  #handOver(peers: readonly PeerSpace[], stage: Stage | undefined): void {
    const { memberId, loop, diskGuard, clock, logger, stallMs, spaceCheckMs } = this.#parts
    const nowMs = clock.monotonicMs()
    if (!loop.isLeader || peers.length === 0 || nowMs < this.#nextTransferMs) return
    const matchOf = ({ id }: PeerSpace): number => loop.matchOf(id) ?? 0
    const { id } = peers.toSorted(
      (a, b) => Number(canLead(b)) - Number(canLead(a)) || matchOf(b) - matchOf(a),
    )[0]!
    const fields = { 'local-member-id': hexId(memberId), 'transferee-member-id': hexId(id) }
    if (diskGuard.problem !== undefined) logger.warn('the disk is full; transferring leadership', fields)
    else if (stage !== 'wal') logger.warn('this member has stalled; transferring leadership', fields)
    else {
      const stalled = `${loop.syncStalledMs.toFixed(0)}ms`
      logger.warn('WAL sync has stalled; transferring leadership', { ...fields, stalled })
    }
    this.#nextTransferMs = nowMs + (stage === undefined ? FULL_PAUSE_CHECKS * spaceCheckMs : 2 * stallMs)
    if (stage === undefined) loop.transferLeader(id)
    else if (stage !== 'commit' && this.#transferTerm !== loop.term) {
      this.#transferTerm = loop.term
      loop.transferLeader(id)
    } else {
      // A transfer would wait for the entries that do not arrive.
      this.#steppedDownMs = nowMs
      loop.stepDown(id)
    }
  }

  #set(stall: Stall | undefined, isAside: boolean): void {
    const { memberId, readiness, clock, logger } = this.#parts
    // Until then, the member's phase says what it waits for.
    if (!readiness.isReady) return
    const seenMs = clock.monotonicMs()
    const sinceMs = this.#trouble?.sinceMs ?? seenMs - stall!.ms
    this.#trouble = stall && { sinceMs, stage: stall.stage, seenMs, index: this.#waits.clusterIndex }
    this.isAside = isAside
    if (stall === undefined) this.#transferTerm = undefined
    const fields = { 'local-member-id': hexId(memberId), stalled: `${(seenMs - sinceMs).toFixed(0)}ms` }
    if (stall === undefined) logger.info('this member is no longer stalled', fields)
    else {
      const action = isAside ? 'sending its clients to other members' : 'no other member can take over'
      logger.warn(`this member has stalled; ${action}`, { ...fields, cause: this.#causeOf(stall.stage) })
    }
    for (const listener of this.#listeners) listener()
  }
}

/** A member that does not report on itself is assumed to be well. */
function canLead({ space }: PeerSpace): boolean {
  return space === 'unsupported' || (space !== 'unreachable' && !space.isDiskFull)
}
