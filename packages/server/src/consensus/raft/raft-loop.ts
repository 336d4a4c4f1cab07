import { ApiError, raftpb } from '@etcd-ts/api'
import type { Backend } from '@etcd-ts/backend'
import type { Barrier, Clock, Scheduler } from '@etcd-ts/platform'
import {
  type Entry,
  EntryType,
  type HardState,
  type Message,
  MessageType,
  type Raft,
  type Snapshot,
  type Warning,
  type Write,
} from '@etcd-ts/raft'
import type { Wal } from '@etcd-ts/wal'
import type { Logger } from '../../common/log/index.ts'
import type { Counters } from '../../common/metrics/index.ts'
import { ApplyBacklog } from './apply-backlog.ts'
import { ApplyQueue } from './apply-queue.ts'
import { assertDurable, assertOwnEntriesDurable } from './assert-durable.ts'
import { CommitProbe } from './commit-probe.ts'
import type { DrivenParts } from './driven-parts.ts'
import { decoded } from './invalid-entry.ts'
import { LogWriter } from './log-writer.ts'
import { LostEntries } from './lost-entries.ts'
import { PauseGuard } from './pause-guard.ts'
import { ProposalQueue } from './proposal-queue.ts'
import type { Proposals } from './proposals.ts'
import { RaftLogger } from './raft-logger.ts'
import type { RaftTracer } from './raft-tracer.ts'
import { type Forwarder, type PendingRead, ReadIndex } from './read-index.ts'
import type { RequestIds } from './request-id.ts'
import type { Tasks } from './tasks.ts'
import { type Timing, timeoutError } from './timeouts.ts'
import type { WaitingWrites } from './waiting-writes.ts'

export interface RaftLoopOptions extends Timing {
  readonly memberId: bigint
  readonly raft: Raft
  /** The one that Raft has started from. */
  readonly hardState: HardState
  readonly wal: Wal
  readonly walWrites: Pick<WaitingWrites, 'error'>
  readonly backend: Pick<Backend, 'isBacklogged' | 'drained'>
  /** Index of the latest snapshot. Later entries are replayed. */
  readonly snapshotIndex: number
  readonly requestIds: RequestIds
  readonly proposals: Proposals
  readonly tasks: Tasks
  readonly barrier: Barrier
  readonly clock: Clock
  readonly scheduler: Scheduler
  readonly logger: Logger
  readonly metrics: Counters
  readonly tracer?: RaftTracer | undefined
}

/** Interval between checks for timed-out proposals and reads. */
const EXPIRY_SWEEP_MS = 100
/**
 * Bounds the entries that wait for a hung WAL, so that a frozen disk does not also exhaust the member's memory. Raft's
 * own limits allow about a gigabyte, of which the WAL holds a second copy.
 */
const UNWRITTEN_BYTES_MAX = 32 * 1024 * 1024

/**
 * Drives Raft. All input that arrives in one event-loop iteration is processed as one batch:
 *
 *     proposals -> one Raft step -> one WAL write -> fdatasync (on another thread, shared by the batches
 *     that arrive during the previous one) -> acknowledgement -> committed entries -> apply -> responses
 *
 * New batches are accepted during a sync. Raft keeps each message that implies durability until the loop has reported
 * the sync that covers it.
 *
 * Before `start`, messages and requests are accepted but produce no output.
 */
export class RaftLoop {
  readonly probe: CommitProbe
  readonly #options: RaftLoopOptions
  readonly #raft: Raft
  readonly #raftLogger: RaftLogger
  readonly #lostEntries: LostEntries
  readonly #writer: LogWriter
  readonly #reads: ReadIndex
  readonly #queue: ProposalQueue
  readonly #pauseGuard: PauseGuard
  readonly #backlog: ApplyBacklog
  /** The members whose removal is committed. Raft's configuration has them until that is applied. */
  readonly #removedIds = new Set<bigint>()
  /** Set by `start`. No batch runs before that. */
  #driven!: DrivenParts
  #applyQueue!: ApplyQueue
  #isStarted = false
  #isStopped = false
  #isScheduled = false
  #lastTickMs = 0
  #leader = 0n
  #isLeader = false
  #leaderSinceMs = 0
  #leaderTerm = 0
  /** Until then reads wait without a round, so that an ordinary start does not count as a failed one. */
  #hasSeenLeader = false
  #appliedIndex: number
  /** Set while a received snapshot is being persisted and installed. */
  #installing: Promise<void> | undefined
  /** Writes that Raft issued during the installation. They must reach the WAL after the snapshot. */
  #heldWrites: Write[] = []
  /** The latest `MsgSnap` that arrived while entries were being applied. */
  #heldSnapshot: Message | undefined
  #isBetweenEntries = false

  constructor(options: RaftLoopOptions) {
    const { raft, hardState, wal, clock, requestIds, proposals, metrics } = options
    this.#options = options
    this.#raft = raft
    this.#raftLogger = new RaftLogger(raft, options.logger)
    this.#lostEntries = new LostEntries(raft, options.electionTicks, options.logger)
    this.probe = new CommitProbe(requestIds)
    this.#writer = new LogWriter(hardState, wal, clock)
    this.#reads = new ReadIndex(requestIds, options.barrier, metrics.server.readIndexes)
    this.#queue = new ProposalQueue(raft, proposals, clock, options.requestTimeoutMs)
    this.#pauseGuard = new PauseGuard(this, clock, options.stallMs)
    this.#backlog = new ApplyBacklog(raft.log)
    this.#appliedIndex = options.snapshotIndex
  }

  // ---- state ----

  /** Id of the current leader, or 0n if none is known. */
  get leader(): bigint {
    return this.#leader
  }

  /** Monotonic time at which this member last learned of a new leader. */
  get leaderSinceMs(): number {
    return this.#leaderSinceMs
  }

  /** Time for which the WAL syncs in flight have made no progress; 0 if there are none. */
  get syncStalledMs(): number {
    return this.#writer.stalledMs()
  }

  get syncsDone(): number {
    return this.#writer.syncsDone
  }

  /** Whether this member leads, or has heard from its leader within half an election timeout. */
  get hearsLeader(): boolean {
    const isRecent = 2 * this.#raft.silentTicks <= this.#options.electionTicks
    return this.#isLeader || (this.#leader !== 0n && isRecent)
  }

  get isInstalling(): boolean {
    return this.#installing !== undefined
  }

  /** Whether apply is held up by an installation, or by the work of `betweenEntries`. */
  get isSuspended(): boolean {
    return this.isInstalling || (this.#isBetweenEntries && this.appliedIndex < this.committedIndex)
  }

  get isLeader(): boolean {
    return this.#isLeader
  }

  /** Reads Raft's own state, which is ahead of `isLeader` until the next batch. */
  leadsIn(term: number): boolean {
    return this.#raft.term === term && this.#raft.role === 'leader'
  }

  get term(): number {
    return this.#raft.term
  }

  /** See `LostEntries`. */
  get needsOtherLeader(): boolean {
    return this.#lostEntries.needsOtherLeader
  }

  get lastIndex(): number {
    return this.#raft.log.lastIndex
  }

  get committedIndex(): number {
    return this.#raft.log.committed
  }

  /** The latest that was given to the WAL, or will be with the next tick. Raft's own may be ahead of it. */
  get writtenState(): HardState {
    return this.#writer.hardState
  }

  get appliedIndex(): number {
    return this.#appliedIndex
  }

  get isApplying(): boolean {
    return this.#applyQueue.isBusy
  }

  /** Whether so many entries are waiting for the backend or the WAL that no more should be proposed. */
  get isStalled(): boolean {
    const { backend, requestTimeoutMs } = this.#options
    return (backend.isBacklogged() && this.#backlog.isFull()) || this.#isWalBacklogged(requestTimeoutMs)
  }

  /** @param stalledMs tells a hung disk from a burst of large entries */
  #isWalBacklogged(stalledMs: number): boolean {
    return this.#options.wal.unwrittenBytes > UNWRITTEN_BYTES_MAX && this.syncStalledMs > stalledMs
  }

  /** Whether a received snapshot is waiting for apply to finish. */
  get holdsSnapshot(): boolean {
    return this.#heldSnapshot !== undefined
  }

  /** The entries in `[from, to]`, committed or not. The log must contain the whole range. */
  logEntries(from: number, to: number): Entry[] {
    return this.#raft.log.read(from, to)
  }

  /** The highest index known to be replicated on `id`. Undefined on a non-leader, or for an unknown member. */
  matchOf(id: bigint): number | undefined {
    return this.#raft.matchIndexes().get(id)
  }

  // ---- lifecycle ----

  /** Starts ticking, and delivers Raft's output to `parts` from now on. */
  start(parts: DrivenParts): void {
    this.#driven = parts
    this.#applyQueue = new ApplyQueue({
      scheduler: this.#options.scheduler,
      applier: parts.applier,
      backend: this.#options.backend,
      applied: (batch) => this.#applied(batch),
      resumed: () => this.#resume(),
      failed: this.#fail,
    })
    this.#isStarted = true
    const { tasks, clock, heartbeatMs } = this.#options
    this.#lastTickMs = clock.monotonicMs()
    tasks.every(EXPIRY_SWEEP_MS, () => this.#expire())
    tasks.every(heartbeatMs, () => this.#tick())
    this.wake()
  }

  /** Fast-forwards Raft's logical clock, to shorten the first election. */
  advanceTicks(ticks: number): void {
    for (let i = 0; i < ticks; i++) this.#raft.tick()
    this.wake()
  }

  /** Stops immediately. Pending requests are left unresolved; entries already in the WAL are unaffected. */
  stop(): void {
    this.#isStopped = true
    if (this.#isStarted) this.#applyQueue.stop()
  }

  rejectAll(error: ApiError): void {
    this.#options.proposals.rejectAll(error)
    this.#reads.rejectAll(error)
  }

  /** Resolves when no snapshot is being installed and no entry is being applied. */
  async idle(): Promise<void> {
    await this.#installing
    if (this.#isStarted) await this.#applyQueue.idle()
  }

  /**
   * Runs `work` at an entry boundary, with apply paused, unless the loop stops while it waits for one. A failure of
   * `work` is fatal to the member.
   */
  async betweenEntries(work: () => Promise<void>): Promise<void> {
    while (this.#installing !== undefined || this.isApplying) {
      await this.idle()
      // An installation that was interrupted leaves `#installing` set, and this loop would spin.
      if (this.#isStopped) return
    }
    this.#isBetweenEntries = true
    await this.#applyQueue.pauseFor(work().finally(() => (this.#isBetweenEntries = false)))
  }

  /** Writes a deferred commit index, unless a snapshot is being installed. */
  saveCommit(): void {
    if (this.#installing === undefined) this.#writer.saveCommit()
  }

  // ---- input ----

  /** Monotonic deadline of a request that starts now. */
  deadlineMs(): number {
    return this.#options.clock.monotonicMs() + this.#options.requestTimeoutMs
  }

  /** Adds `entry` to the next batch. The batch waits while no leader accepts proposals. */
  propose(requestId: number, entry: Entry): void {
    if (isConfChange(entry)) this.#afterCommittedChange(() => this.#enqueue(requestId, entry))
    else this.#enqueue(requestId, entry)
  }

  #enqueue(requestId: number, entry: Entry): void {
    this.#queue.add(requestId, entry)
    this.wake()
  }

  /**
   * Raft drops a membership change until the leader has applied the previous one, which a follower with a faster disk may
   * already have acknowledged to its client. If the wait fails, the proposal is lost, as it could be in the network.
   */
  #afterCommittedChange(propose: () => void): void {
    const { changeBarrier: index, log } = this.#raft
    if (log.applied < index && index <= log.committed) this.catchUp().then(propose, () => {})
    else propose()
  }

  /**
   * Appends `entry` in `term` or not at all. The proposal fails with `leaderChanged` if this member is not the leader
   * of `term` or is transferring leadership.
   */
  proposeInTerm(requestId: number, entry: Entry, term: number): void {
    this.#input(() => {
      if (this.leadsIn(term) && this.#raft.propose([entry])) return
      this.#options.proposals.fail(requestId, new ApiError('leaderChanged'))
    })
  }

  /**
   * Starts a linearizable read: `read.ready` is called once every entry committed before this call has been applied.
   *
   * @param forwarder saves the round of heartbeats if it forms a quorum with this leader
   * @throws ApiError `stopped`
   */
  read(read: PendingRead, forwarder?: Forwarder): void {
    if (this.#isStopped) throw new ApiError('stopped')
    if (forwarder !== undefined && this.#raft.isConfirmedBy(forwarder.memberId, forwarder.term))
      this.#reads.addConfirmed([read], this.committedIndex, this.#appliedIndex)
    else this.#reads.add(this.#options.tracer?.reading(read) ?? read)
    this.wake()
  }

  /** Like `read`, but returns a promise. */
  catchUp(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.read({ deadlineMs: this.deadlineMs(), ready: resolve, failed: reject })
    })
  }

  receive(message: Message): void {
    if (message.type === MessageType.MsgSnap && this.#isStarted && this.isApplying) {
      // Raft adopts the snapshot's configuration immediately, so earlier configuration changes must be applied first.
      this.#heldSnapshot = message
      return
    }
    if (this.#isStarted && this.#exceedsBacklog(message)) return
    // They would pile up in memory. The leader sends them again.
    if (message.type === MessageType.MsgApp && this.#options.walWrites.error !== undefined) return
    if (message.type === MessageType.MsgProp && this.#isStarted) {
      for (const reviewer of this.#driven.proposalReviewers)
        if (reviewer.intercept(message, this.#step)) return
      if (message.entries.some(isConfChange)) return this.#afterCommittedChange(() => this.#step(message))
    }
    this.#step(message)
  }

  /**
   * Backpressure: a member that cannot keep up drops the messages that would extend its log, and no others. The leader
   * sends a dropped append again. A dropped proposal times out, so only a stalled disk justifies that.
   */
  #exceedsBacklog({ type, entries }: Message): boolean {
    if (type === MessageType.MsgProp) return this.#isLeader && this.isStalled
    if (type !== MessageType.MsgApp || entries.length === 0) return false
    return (
      (this.isApplying && this.#backlog.isFull()) || this.#isWalBacklogged(this.#options.electionTimeoutMs)
    )
  }

  readonly #step = (message: Message): void => {
    this.#input(() => {
      this.#raftLogger.receiving(message)
      const pausedMs = message.type === MessageType.MsgProp ? this.#pauseGuard.heldMs : 0
      if (pausedMs > 0 || !this.#raft.receive(message)) this.#queue.hold(message, pausedMs)
    })
  }

  transferLeader(transferee: bigint): void {
    this.#input(() => this.#raft.transferLeadership(transferee))
  }

  /** @see Raft.stepDown */
  stepDown(successor: bigint): void {
    this.#input(() => this.#raft.stepDown(successor))
  }

  /** Gives the followers one more heartbeat interval to respond, before this leader steps down. */
  postponeQuorumCheck(): void {
    this.#raft.postponeQuorumCheck()
  }

  /** @see Raft.isReluctant */
  setReluctant(isReluctant: boolean): void {
    this.#raft.isReluctant = isReluctant
  }

  /** Updates `probe`, at most once per `intervalMs`. */
  probeCommit(intervalMs: number): void {
    if (!this.hearsLeader) return
    const context = this.probe.start(this.#options.clock.monotonicMs(), intervalMs)
    if (context !== undefined) this.#input(() => this.#raft.readIndex(context))
  }

  reportUnreachable(id: bigint): void {
    this.#input(() => this.#raft.reportUnreachable(id))
  }

  /** A peer's process has exited. If it was the leader, an election starts without waiting for the timeout. */
  reportGone(id: bigint): void {
    this.#input(() => {
      if (id === this.#raft.leader) this.#queue.leaderGone(this.term)
      this.#raft.reportGone(id)
    })
  }

  reportSnapshot(id: bigint, isDelivered: boolean): void {
    this.#input(() => this.#raft.reportSnapshot(id, isDelivered))
  }

  #input(step: () => void): void {
    if (this.#isStopped) return
    try {
      step()
      this.wake()
    } catch (error) {
      this.#fail(error)
    }
  }

  // ---- batches and ticks ----

  /** Schedules a batch to run after the I/O events that are already pending. */
  wake(): void {
    if (this.#isScheduled || !this.#isStarted || this.#isStopped) return
    this.#isScheduled = true
    this.#options.scheduler.beforeSlice('raft', this.#runBatch)
  }

  readonly #runBatch = (): void => {
    this.#isScheduled = false
    if (this.#isStopped) return
    try {
      // This comes first, or the proposals for a new leader would count as sent to the old one.
      this.#observeLeader()
      this.#queue.propose(this.#driven.transport, this.#pauseGuard.heldMs > 0)
      if (this.#hasSeenLeader) this.#startReadRound()
      this.#handleEffects()
      this.#leadIfAlone()
    } catch (error) {
      this.#fail(error)
    }
  }

  #startReadRound(): void {
    const context = this.#reads.startRound(this.#options.clock.monotonicMs())
    if (context !== undefined) this.#raft.readIndex(context)
  }

  #tick(): void {
    const { clock, heartbeatMs, metrics } = this.#options
    const nowMs = clock.monotonicMs()
    // A leader sends one heartbeat per peer on each tick. As in etcd, they count as late after twice the interval.
    if (this.#isLeader && nowMs - this.#lastTickMs > 2 * heartbeatMs)
      metrics.server.heartbeatSendFailures += this.#raft.membership.ids.length - 1
    this.#lastTickMs = nowMs
    if (!this.#isStopped) this.#pauseGuard.tick()
    this.#lostEntries.tick()
    // An election waits for the syncs of its candidate and voters. Another would discard them, for ever on a slow disk.
    if (this.#raft.leader !== 0n || this.syncStalledMs === 0) this.#raft.tick()
    // Without this, the WAL of an idle member would not record that its last entries are committed.
    this.saveCommit()
    if (this.#raft.hasEffects || this.#raft.leader !== this.#leader) this.wake()
  }

  /** The only voter campaigns immediately: there can be no other leader to hear from during an election timeout. */
  #leadIfAlone(): void {
    const { id, role, leader, membership } = this.#raft
    if (leader !== 0n || role !== 'follower' || !membership.isQuorum((voter) => voter === id)) return
    this.#raft.campaign()
    this.#handleEffects()
  }

  /** Fails the proposals and reads whose deadline has passed, and retries what is still waiting. */
  #expire(): void {
    const nowMs = this.#options.clock.monotonicMs()
    const errorOf = (deadlineMs: number): ApiError => this.#timeoutError(deadlineMs)
    this.#options.proposals.expire(nowMs, errorOf)
    this.#queue.dropAbandoned()
    this.#reads.expire(nowMs, errorOf)
    if (this.#leader === 0n || this.#reads.hasUnconfirmed || !this.#queue.isEmpty) this.wake()
  }

  /** Fails the reads that have waited for `timeoutMs`, instead of the request timeout. */
  expireReads(timeoutMs: number, error: () => ApiError): void {
    this.#reads.expire(this.deadlineMs() - timeoutMs, error)
  }

  /** Like `expireReads`. Their entries may still be applied. */
  expireProposals(timeoutMs: number): void {
    this.#options.proposals.expire(this.deadlineMs() - timeoutMs, () => new ApiError('timeout'))
  }

  #timeoutError(deadlineMs: number): ApiError {
    const { memberId, electionTimeoutMs, requestTimeoutMs } = this.#options
    const { transport } = this.#driven
    const { voters } = this.#raft.membership
    const startedMs = deadlineMs - requestTimeoutMs
    return timeoutError({ memberId, electionTimeoutMs, loop: this, voters, transport }, startedMs)
  }

  // ---- effects ----

  #handleEffects(): void {
    const { clock, heartbeatMs } = this.#options
    this.#raftLogger.observe()
    this.#observeLeader()
    for (let effects; (effects = this.#raft.takeEffects()) !== undefined;) {
      const { messages, write, committed, reads, warnings } = effects
      for (const warning of warnings) this.#warn(warning)
      for (const { context, index } of reads)
        if (!this.probe.answer(context, index, clock.monotonicMs()))
          this.#reads.confirm(context, index, this.#appliedIndex)
      // Reads that arrived during the round need the next one, and no other event may come to start it.
      if (reads.length > 0 && this.#reads.hasUnconfirmed) this.wake()
      if (messages.length > 0) this.#send(messages)
      if (write !== undefined) this.#write(write)
      if (committed.length > 0) this.#apply(committed)
    }
    if (this.#applyQueue.isBusy || this.syncStalledMs > heartbeatMs) this.#reads.passUnapplied()
  }

  #warn(warning: Warning): void {
    if (warning.kind !== 'lostEntries') return this.#raftLogger.warn(warning)
    // The releases of etcd without the v2 API, 3.6 and later, are also those that do not resend.
    this.#lostEntries.found(
      warning.index,
      this.#driven.peerReleases.withoutV2(this.#raft.leader) === undefined,
    )
  }

  #send(messages: readonly Message[]): void {
    const { snapshots, transport, v2Barrier } = this.#driven
    const outgoing: Message[] = []
    for (const message of messages) {
      assertDurable(message, this.#options.wal, this.term)
      this.#raftLogger.sending(message)
      if (message.type === MessageType.MsgSnap) snapshots.send(message)
      else if (v2Barrier.passes(message) && this.#lostEntries.passes(message)) outgoing.push(message)
    }
    if (outgoing.length > 0) transport.send(outgoing)
  }

  #observeLeader(): void {
    const { leader, role } = this.#raft
    const isLeader = role === 'leader'
    if (leader === this.#leader && isLeader === this.#isLeader) return
    const { memberId, clock, logger, metrics } = this.#options
    if (leader !== 0n && leader !== this.#leader) this.#reads.leaderChanged()
    this.probe.leaderChanged()
    this.#leader = leader
    this.#isLeader = isLeader
    if (!isLeader) this.#driven.leaseExpiry.leadershipLost()
    if (leader !== 0n) {
      // Finding the same leader again after a partition is no change.
      if (this.#hasSeenLeader && this.term !== this.#leaderTerm)
        metrics.server.recentLeaderTerms.add(clock.monotonicMs(), this.term)
      this.#leaderTerm = this.term
      this.#hasSeenLeader = true
      metrics.server.leaderChangesSeen++
      this.#leaderSinceMs = clock.monotonicMs()
    }
    logger.info(isLeader ? 'became leader' : leader === 0n ? 'lost leader' : 'found leader', {
      'local-member-id': memberId.toString(16),
      leader: leader.toString(16),
      term: this.term,
    })
    this.wake()
  }

  #write(write: Write): void {
    if (this.#installing !== undefined) {
      this.#heldWrites.push(write)
      return
    }
    if (write.snapshot !== undefined) {
      this.#raftLogger.restored(write.snapshot)
      this.#installing = this.#install(write, write.snapshot)
      return
    }
    const synced = this.#options.tracer?.appending(write.entries)
    this.#writer.append(write)
    if (!write.isAwaited) return
    this.#writer.sync(() => {
      synced?.()
      this.#synced(write)
    }, this.#fail)
  }

  /**
   * Installs a snapshot in three steps, with a crash possible between any two: persist the `.snap` file, record the
   * snapshot and the hard state in the WAL, then switch to the received database, which is stored next to the old
   * one.
   */
  async #install(write: Write, snapshot: Snapshot): Promise<void> {
    const { snapshots } = this.#driven
    try {
      await this.#applyQueue.idle()
      await snapshots.save(snapshot)
      if (this.#isStopped) return
      await this.#writer.install(write, snapshot.metadata)
      if (this.#isStopped) return
      await snapshots.install(snapshot)
      this.#appliedIndex = snapshot.metadata.index
      this.#installing = undefined
      if (this.#isStopped) return
      this.#reads.applied(this.#appliedIndex)
      for (const later of this.#heldWrites.splice(0)) this.#write(later)
      this.#synced(write)
    } catch (error) {
      this.#fail(error)
    }
  }

  #synced({ sequence, entries }: Write): void {
    if (this.#isStopped) return
    try {
      assertOwnEntriesDurable(entries.at(-1), this.#options.wal, this.#raft)
      this.#raft.synced(sequence)
      this.#handleEffects()
    } catch (error) {
      this.#fail(error)
    }
  }

  #apply(entries: readonly Entry[]): void {
    const { index = 0 } = entries.findLast(isConfChange) ?? {}
    const isLeftAlone = index > 0 && this.#removesLastPeer(entries)
    // Without this commit index, a restart could need the vote of a member that has been removed and has exited.
    const isDurable = index <= this.#options.wal.durableState.commit
    if (!isDurable) {
      const synced = this.#writer.syncCommit()
      // Other changes do not wait: until one is applied, Raft drops the next, and ignores a leadership transfer.
      if (isLeftAlone) this.#applyQueue.holdUntil(synced)
      else synced.catch(this.#fail)
    }
    this.#applyQueue.add(entries)
  }

  /** After any other removal, the voters that stay are also a quorum of the old configuration. */
  #removesLastPeer(entries: readonly Entry[]): boolean {
    const removed = entries.flatMap((entry) => {
      if (entry.type !== EntryType.EntryConfChange || entry.data === undefined) return []
      const change = decoded(entry, (data) => raftpb.ConfChange.decode(data))
      return change.type === raftpb.ConfChangeType.ConfChangeRemoveNode ? change.nodeId : []
    })
    for (const id of removed) this.#removedIds.add(id)
    const { memberId } = this.#options
    const peers = this.#raft.membership.voters.filter((id) => id !== memberId)
    return removed.length > 0 && peers.length > 0 && peers.every((id) => this.#removedIds.has(id))
  }

  /** Resumes after an apply that spanned several event-loop iterations. */
  #resume(): void {
    const snapshot = this.#heldSnapshot
    this.#heldSnapshot = undefined
    if (snapshot !== undefined) this.receive(snapshot)
    this.#handleEffects()
  }

  #applied(batch: readonly Entry[]): void {
    const last = batch[batch.length - 1]!
    this.#raft.applied(batch)
    this.#appliedIndex = last.index
    this.#backlog.applied(batch)
    this.#queue.applied(last.term)
    this.#driven.snapshots.applied(last)
    this.#reads.applied(this.#appliedIndex)
  }

  readonly #fail = (error: unknown): void => {
    if (this.#isStopped) return
    this.stop()
    this.#options.tasks.fail(error)
  }
}

function isConfChange({ type }: Entry): boolean {
  return type !== EntryType.EntryNormal
}
