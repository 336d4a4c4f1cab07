import { ApiError } from '@etcd-ts/api'
import type { Clock, Scheduler, Timer } from '@etcd-ts/platform'
import {
  type Entry,
  LOCAL_APPEND_THREAD,
  LOCAL_APPLY_THREAD,
  type MemoryStorage,
  type Message,
  MessageType,
  NO_LIMIT,
  type RawNode,
  type Snapshot,
  type Status,
} from '@etcd-ts/raft'
import type { Wal } from '@etcd-ts/wal'
import type { Logger } from '../log/index.ts'
import type { Counters } from '../metrics/index.ts'
import { ApplyQueue } from './apply-queue.ts'
import type { DrivenParts } from './driven-parts.ts'
import { LogWriter } from './log-writer.ts'
import { ProposalQueue } from './proposal-queue.ts'
import type { Proposals } from './proposals.ts'
import { type PendingRead, ReadIndex } from './read-index.ts'
import type { RequestIds } from './request-id.ts'
import { transferIfDiskStalled } from './stalled-disk.ts'
import type { Tasks } from './tasks.ts'
import { type Timing, timeoutError } from './timeouts.ts'

export interface RaftLoopOptions extends Timing {
  readonly memberId: bigint
  readonly node: RawNode
  readonly log: MemoryStorage
  readonly wal: Wal
  /** Index of the newest snapshot: entries after it are applied again. */
  readonly snapshotIndex: number
  readonly requestIds: RequestIds
  readonly proposals: Proposals
  readonly tasks: Tasks
  readonly clock: Clock
  readonly scheduler: Scheduler
  readonly logger: Logger
  readonly metrics: Counters
}

/** How often the loop looks for calls whose time is up. */
const EXPIRY_SWEEP_MS = 100

/**
 * Drives Raft: everything that arrives in one turn of the event loop becomes one batch.
 *
 *     proposals of the turn -> one Raft step -> one WAL write -> (fdatasync off this thread, shared by the
 *     batches that arrive meanwhile) -> acknowledgement -> committed entries -> apply -> answers
 *
 * Raft runs with asynchronous storage writes: a message that promises durability is held back by its
 * `responses` until the sync it promises, and new batches are accepted while a sync is running.
 *
 * Before `start` the loop takes in messages and calls, but does not act on them.
 */
export class RaftLoop {
  readonly #options: RaftLoopOptions
  readonly #node: RawNode
  readonly #writer: LogWriter
  readonly #reads: ReadIndex
  readonly #queue: ProposalQueue
  /** Set by `start`, before which there are no turns. */
  #driven!: DrivenParts
  #applyQueue!: ApplyQueue
  #isStarted = false
  #isStopped = false
  #isScheduled = false
  #tickTimer: Timer | undefined
  #leader = 0n
  #isLeader = false
  #isFollower = true
  #leaderSinceMs = 0
  #appliedIndex: number
  /** Set while a received snapshot is made durable and installed. */
  #installing: Promise<void> | undefined
  /** The writes that Raft has asked for meanwhile. They have to follow the snapshot. */
  #heldAppends: Message[] = []
  /** The newest `MsgSnap` that arrived while entries were being applied. */
  #heldSnapshot: Message | undefined

  constructor(options: RaftLoopOptions) {
    const { node, log, wal, clock, requestIds, proposals, metrics } = options
    this.#options = options
    this.#node = node
    this.#writer = new LogWriter(log, wal, clock, metrics)
    this.#reads = new ReadIndex(requestIds, metrics.server.readIndexes)
    this.#queue = new ProposalQueue(node, proposals, clock, options.electionTimeoutMs)
    this.#appliedIndex = options.snapshotIndex
  }

  // ---- what this member knows ----

  /** The member that leads; 0n while none is known. */
  get leader(): bigint {
    return this.#leader
  }

  /** Monotonic time at which this member found the present leader, or the last one. */
  get leaderSinceMs(): number {
    return this.#leaderSinceMs
  }

  get isLeader(): boolean {
    return this.#isLeader
  }

  /** Whether this member leads in `term`. Raft knows that sooner than `isLeader` does. */
  leadsIn(term: number): boolean {
    const { raft } = this.#node
    return raft.term === term && raft.raftState === 'leader'
  }

  get term(): number {
    return this.#node.raft.term
  }

  get lastIndex(): number {
    return this.#node.raft.log.lastIndex
  }

  get committedIndex(): number {
    return this.#node.raft.log.committed
  }

  get appliedIndex(): number {
    return this.#appliedIndex
  }

  /** Whether a large entry is being applied. */
  get isApplying(): boolean {
    return this.#applyQueue.isBusy
  }

  /** Whether a received snapshot waits for entries that are being applied. */
  get holdsSnapshot(): boolean {
    return this.#heldSnapshot !== undefined
  }

  /** The entries of `[from, to]`, which the log must contain. They need not be applied or committed. */
  logEntries(from: number, to: number): Entry[] {
    return this.#node.raft.log.slice(from, to + 1, NO_LIMIT)
  }

  /** The state of this member and, on the leader, of the others. */
  status(): Status {
    return this.#node.status()
  }

  /** On the leader: the index up to which a member's log is the same; undefined for an unknown member. */
  matchOf(id: bigint): number | undefined {
    return this.#node.status().progress.get(id)?.match
  }

  // ---- from start to stop ----

  /** Starts Raft's clock, and drives `parts` from now on. */
  start(parts: DrivenParts): void {
    this.#driven = parts
    this.#applyQueue = new ApplyQueue({
      scheduler: this.#options.scheduler,
      applier: parts.applier,
      applied: (message) => this.#applied(message),
      resumed: () => this.#resume(),
      failed: this.#fail,
    })
    this.#isStarted = true
    this.#options.tasks.every(EXPIRY_SWEEP_MS, () => this.#expire())
    this.#armTick()
    this.wake()
  }

  /** Lets `ticks` pass at once, so that a member that starts need not wait for them. */
  advanceTicks(ticks: number): void {
    for (let i = 0; i < ticks; i++) this.#node.tick()
    this.wake()
  }

  /** Stops at once. Calls that wait get no answer, but what the log holds is not lost. */
  stop(): void {
    this.#isStopped = true
    this.#tickTimer?.cancel()
    if (this.#isStarted) this.#applyQueue.stop()
  }

  /** Ends all calls that wait for the log with `error`. */
  rejectAll(error: ApiError): void {
    this.#options.proposals.rejectAll(error)
    this.#reads.rejectAll(error)
  }

  /** Resolves when no snapshot is being installed, and no entry applied. */
  async idle(): Promise<void> {
    await this.#installing
    if (this.#isStarted) await this.#applyQueue.idle()
  }

  /** Does `work` between two entries: none is applied meanwhile. If it fails, the member stops. */
  async betweenEntries(work: () => Promise<void>): Promise<void> {
    while (this.#installing !== undefined || this.isApplying) await this.idle()
    await this.#applyQueue.pauseFor(work())
  }

  /** Writes the commit index that would otherwise go with the next entries. */
  saveCommit(): void {
    if (this.#installing === undefined) this.#writer.saveCommit()
  }

  // ---- what others ask for ----

  /** Monotonic time at which a call that starts now gives up. */
  deadlineMs(): number {
    return this.#options.clock.monotonicMs() + this.#options.requestTimeoutMs
  }

  /** Proposes `entry` with the turn's batch, or as soon as a leader takes it. */
  propose(requestId: number, entry: Entry): void {
    this.#queue.add(requestId, entry)
    this.wake()
  }

  /**
   * Proposes a decision of the leader: `entry` enters the log in `term`, or never. The call fails with `leaderChanged` if
   * this member does not lead in `term`, or is transferring leadership.
   */
  proposeInTerm(requestId: number, entry: Entry, term: number): void {
    this.#input(() => {
      if (this.leadsIn(term) && this.#node.proposeEntries([entry]) === undefined) return
      this.#options.proposals.fail(requestId, new ApiError('leaderChanged'))
    })
  }

  /** Calls `read` back once this member's state covers everything committed by now. @throws ApiError `stopped` */
  read(read: PendingRead): void {
    if (this.#isStopped) throw new ApiError('stopped')
    this.#reads.add(read)
    this.wake()
  }

  /** Like `read`, but returns a promise. */
  catchUp(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.read({ deadlineMs: this.deadlineMs(), ready: resolve, failed: reject })
    })
  }

  /** Takes in a message of another member. */
  receive(message: Message): void {
    if (message.type === MessageType.MsgSnap && this.#isStarted && this.isApplying) {
      // Raft adopts the snapshot's configuration immediately, so older membership changes must be applied first.
      this.#heldSnapshot = message
      return
    }
    this.#input(() => {
      if (this.#node.step(message) === 'proposalDropped') this.#queue.hold(message)
    })
  }

  /** Asks the leader to transfer leadership to `transferee`. */
  transferLeader(transferee: bigint): void {
    this.#input(() => this.#node.transferLeader(transferee))
  }

  reportUnreachable(id: bigint): void {
    this.#input(() => this.#node.reportUnreachable(id))
  }

  /** Reports that the process of another member has ended: if it led, the others need not wait for an election timeout. */
  reportGone(id: bigint): void {
    this.#input(() => {
      if (id === this.#node.raft.lead) this.#queue.leaderGone(this.term)
      this.#node.reportGone(id)
    })
  }

  /** Reports whether another member has taken its snapshot. */
  reportSnapshot(id: bigint, isDelivered: boolean): void {
    this.#input(() => this.#node.reportSnapshot(id, isDelivered))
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

  // ---- turns ----

  /** Schedules a turn, after the events that have already arrived. */
  wake(): void {
    if (this.#isScheduled || !this.#isStarted || this.#isStopped) return
    this.#isScheduled = true
    this.#options.scheduler.soon('raft', this.#turn)
  }

  readonly #turn = (): void => {
    this.#isScheduled = false
    if (this.#isStopped) return
    try {
      this.#queue.propose(this.#driven.transport)
      const context = this.#reads.startRound(this.#options.clock.monotonicMs())
      if (context !== undefined) this.#node.readIndex(context)
      this.#handleReady()
      this.#leadIfAlone()
    } catch (error) {
      this.#fail(error)
    }
  }

  #armTick(): void {
    const { clock, heartbeatMs, metrics } = this.#options
    const armedMs = clock.monotonicMs()
    this.#tickTimer = clock.setTimer(heartbeatMs, () => {
      if (this.#isStopped) return
      // A leader's tick sends a heartbeat to each other member. As in etcd, they are late after twice their interval.
      if (this.#isLeader && clock.monotonicMs() - armedMs > 2 * heartbeatMs)
        metrics.server.heartbeatSendFailures += this.#node.raft.tracker.progress.size - 1
      this.#node.tick()
      if (this.#isLeader) transferIfDiskStalled(this.#node, this.#writer, this.#options)
      this.#armTick()
      // So that a copy of a quiet member's log shows that all of it is committed.
      this.#input(() => this.saveCommit())
    })
  }

  /** A single voter leads at once: there is nobody whom an election timeout would wait for. */
  #leadIfAlone(): void {
    if (this.#leader !== 0n || !this.#isFollower) return
    if (!this.#node.raft.tracker.isOnlyVoter(this.#options.memberId)) return
    this.#isFollower = false
    this.#node.campaign()
    this.#handleReady()
  }

  /** Fails the calls that have waited for too long. */
  #expire(): void {
    const nowMs = this.#options.clock.monotonicMs()
    const errorOf = (deadlineMs: number): ApiError => this.#timeoutError(deadlineMs)
    this.#options.proposals.expire(nowMs, errorOf)
    this.#queue.dropAbandoned()
    this.#reads.expire(nowMs, errorOf)
    this.wake()
  }

  /** The error of a call whose deadline was `deadlineMs`. */
  #timeoutError(deadlineMs: number): ApiError {
    const { memberId, electionTimeoutMs, requestTimeoutMs } = this.#options
    const { transport } = this.#driven
    const voters = this.#node.raft.tracker.config.voters.incoming
    const startedMs = deadlineMs - requestTimeoutMs
    return timeoutError({ memberId, electionTimeoutMs, loop: this, voters, transport }, startedMs)
  }

  // ---- the work that Raft asks for ----

  #handleReady(): void {
    const { memberId } = this.#options
    const { snapshots, transport } = this.#driven
    while (this.#node.hasReady()) {
      const ready = this.#node.ready()
      if (ready.softState !== undefined) {
        const { lead, raftState } = ready.softState
        this.#isFollower = raftState === 'follower'
        this.#setLeader(lead, raftState === 'leader')
      }
      for (const { requestCtx, index } of ready.readStates)
        this.#reads.confirm(requestCtx, index, this.#appliedIndex)
      const outgoing: Message[] = []
      for (const message of ready.messages) {
        if (message.to === LOCAL_APPEND_THREAD) this.#append(message)
        else if (message.to === LOCAL_APPLY_THREAD) this.#applyQueue.add(message)
        else if (message.to === memberId) this.#node.step(message)
        else if (message.type === MessageType.MsgSnap) snapshots.send(message)
        else outgoing.push(message)
      }
      if (outgoing.length > 0) transport.send(outgoing)
    }
    if (this.#applyQueue.isBusy) this.#reads.passLargeEntry()
  }

  #setLeader(leader: bigint, isLeader: boolean): void {
    if (leader === this.#leader && isLeader === this.#isLeader) return
    const { memberId, clock, logger, metrics } = this.#options
    if (leader !== 0n && leader !== this.#leader) this.#reads.leaderChanged()
    this.#leader = leader
    this.#isLeader = isLeader
    if (!isLeader) this.#driven.leaseExpiry.leadershipLost()
    if (leader !== 0n) {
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

  /** Writes entries and hard state. The responses of `message` leave once that is durable. */
  #append(message: Message): void {
    if (this.#installing !== undefined) {
      this.#heldAppends.push(message)
      return
    }
    if (message.snapshot !== undefined) {
      this.#installing = this.#install(message, message.snapshot)
      return
    }
    this.#writer.append(message)
    if (message.responses.length === 0) return
    this.#writer.sync(() => this.#acknowledge(message.responses), this.#fail)
  }

  /**
   * Installs a snapshot in an order that a crash may interrupt anywhere: its file, its point in the log with the hard state,
   * and then the state, which was received as a file beside the old one.
   */
  async #install(message: Message, snapshot: Snapshot): Promise<void> {
    const { snapshots } = this.#driven
    try {
      await this.#applyQueue.idle()
      await snapshots.save(snapshot)
      if (this.#isStopped) return
      await this.#writer.install(message, snapshot)
      if (this.#isStopped) return
      await snapshots.install(snapshot)
      this.#appliedIndex = snapshot.metadata.index
      this.#installing = undefined
      if (this.#isStopped) return
      this.#reads.applied(this.#appliedIndex)
      const held = this.#heldAppends
      this.#heldAppends = []
      for (const later of held) this.#append(later)
      this.#acknowledge(message.responses)
    } catch (error) {
      this.#fail(error)
    }
  }

  #acknowledge(responses: readonly Message[]): void {
    if (this.#isStopped) return
    try {
      const outgoing: Message[] = []
      for (const response of responses) {
        if (response.to === this.#options.memberId) this.#node.step(response)
        else outgoing.push(response)
      }
      if (outgoing.length > 0) this.#driven.transport.send(outgoing)
      this.#handleReady()
    } catch (error) {
      this.#fail(error)
    }
  }

  /** Continues after entries that took more than one turn to apply. */
  #resume(): void {
    const snapshot = this.#heldSnapshot
    this.#heldSnapshot = undefined
    if (snapshot !== undefined) this.receive(snapshot)
    this.#handleReady()
  }

  #applied({ entries, responses }: Message): void {
    const last = entries[entries.length - 1]
    if (last !== undefined) {
      this.#appliedIndex = last.index
      this.#queue.applied(last.term)
      this.#driven.snapshots.applied(last)
    }
    for (const response of responses) this.#node.step(response)
    this.#reads.applied(this.#appliedIndex)
  }

  readonly #fail = (error: unknown): void => {
    if (this.#isStopped) return
    this.stop()
    this.#options.tasks.fail(error)
  }
}
