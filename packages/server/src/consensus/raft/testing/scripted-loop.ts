import assert from 'node:assert/strict'
import { ApiError, raftpb } from '@etcd-ts/api'
import { Scheduler, type Task, messageOf } from '@etcd-ts/platform'
import {
  ConfChangeType,
  type Entry,
  EntryType,
  type HardState,
  type Message,
  MessageType,
  type Raft,
  RaftLog,
  emptyConfState,
  messageTypeName,
  newEntry,
  newMessage,
} from '@etcd-ts/raft'
import { SimClock, SimDisk } from '@etcd-ts/testkit'
import { Wal } from '@etcd-ts/wal'
import { silentLogger } from '../../../common/log/index.ts'
import { failingBarrier } from '../../../common/log/testing/failing-barrier.ts'
import { silentLimitLog } from '../../../common/log/testing/silent-limit-log.ts'
import { createMetrics } from '../../../common/metrics/index.ts'
import type { DrivenParts, ProposalReviewer } from '../driven-parts.ts'
import { newRaft } from '../new-raft.ts'
import { Proposals } from '../proposals.ts'
import { RaftLoop } from '../raft-loop.ts'
import type { RaftTracer } from '../raft-tracer.ts'
import type { Forwarder, PendingRead } from '../read-index.ts'
import { RequestIds } from '../request-id.ts'
import { Tasks } from '../tasks.ts'
import type { PeerTransport } from '../transport.ts'

/** What a sync of the WAL takes, and each step of a snapshot's installation. */
export const DISK_MS = 10
const WAL_DIR = '/wal'
const timing = {
  heartbeatMs: 100,
  electionTicks: 10,
  electionTimeoutMs: 1000,
  stallMs: 1000,
  requestTimeoutMs: 700,
}

interface Options {
  /** Default: 1 and 2. */
  readonly voters?: bigint[]
  readonly tracer?: RaftTracer
}

export function entry(index: number, bytes = 1, term = 1): Entry {
  return { type: EntryType.EntryNormal, term, index, data: Buffer.alloc(bytes) }
}

export function change(
  index: number,
  nodeId: bigint,
  type: ConfChangeType = ConfChangeType.ConfChangeRemoveNode,
): Entry {
  return { type: EntryType.EntryConfChange, term: 1, index, data: raftpb.ConfChange.encode({ type, nodeId }) }
}

/** A clock that can jump ahead of its timers, as that of a paused process does. */
class PausableClock extends SimClock {
  pausedMs = 0

  override monotonicMs(): number {
    return super.monotonicMs() + this.pausedMs
  }
}

/**
 * The loop of member 1, with the real Raft and WAL on a simulated clock and disk. A scenario plays the peers, and checks the
 * trace of what leaves the loop: messages, calls of its `DrivenParts`, the outcomes of requests, and a fatal error.
 */
export class ScriptedLoop {
  readonly clock = new PausableClock()
  readonly disk = new SimDisk({ clock: this.clock })
  readonly wal = Wal.create(this.disk, WAL_DIR, { metadata: Uint8Array.of(8, 1) })
  readonly metrics = createMetrics({ ofProcess: () => [] })
  readonly walWrites: { error: string | undefined } = { error: undefined }
  readonly raft: Raft
  readonly loop: RaftLoop
  readonly parts: DrivenParts
  readonly reviewers: ProposalReviewer[] = []
  readonly sent: Message[] = []
  readonly logged: string[] = []
  /** What the next sync does. */
  sync: { readonly latencyMs: number } | { readonly code: 'EIO' } = { latencyMs: DISK_MS }
  readonly #trace: string[] = []
  readonly #requestIds = new RequestIds(1n, 0)
  readonly #proposals = new Proposals(failingBarrier, silentLimitLog)
  #backloggedUntilMs = 0

  constructor({ voters = [1n, 2n], tracer }: Options = {}) {
    const { clock, wal, walWrites, metrics } = this
    const log = (message: string): void => void this.logged.push(message)
    const base = { ...timing, memberId: 1n, hardState: { term: 0, vote: 0n, commit: 0 } }
    const saved = { confState: { ...emptyConfState(), voters }, log: new RaftLog() }
    const random = { below: () => 0, bytes: (length: number) => new Uint8Array(length) }
    this.disk.injectFaults(({ operation }) => (operation === 'datasync' ? this.sync : undefined))
    this.raft = newRaft({ ...base, ...saved, config: { ...timing, preVote: true }, random })
    this.loop = new RaftLoop({
      ...base,
      clock,
      wal,
      walWrites,
      metrics,
      tracer,
      raft: this.raft,
      backend: {
        isBacklogged: () => clock.monotonicMs() < this.#backloggedUntilMs,
        drained: async () => void (await clock.sleep(this.#backloggedUntilMs - clock.monotonicMs())),
      },
      snapshotIndex: 0,
      requestIds: this.#requestIds,
      proposals: this.#proposals,
      tasks: new Tasks(clock, (error) => this.note(`fatal: ${messageOf(error)}`)),
      barrier: failingBarrier,
      scheduler: new Scheduler(clock),
      logger: { ...silentLogger, debug: log, info: log, warn: log, error: log },
    })
    this.parts = this.#drivenParts()
  }

  /** A follower of member 2 in term 1, with an empty log. */
  static async follower(options?: Options): Promise<ScriptedLoop> {
    const member = new ScriptedLoop(options).start()
    member.append([])
    await member.skip(2 * DISK_MS)
    return member
  }

  /** The leader of term 1. It has applied its empty entry, which member 2 has too. */
  static async leader(options?: Options): Promise<ScriptedLoop> {
    const member = new ScriptedLoop(options).start()
    member.loop.advanceTicks(timing.electionTicks)
    await member.skip(0)
    for (const type of ['MsgPreVoteResp', 'MsgVoteResp', 'MsgAppResp'] as const) {
      member.receive(type, { index: 1 })
      await member.skip(DISK_MS)
    }
    assert.deepEqual([member.loop.isLeader, member.loop.appliedIndex], [true, 1])
    return member
  }

  start(): this {
    this.loop.start(this.parts)
    return this
  }

  /** By default, the message is from member 2 in term 1. */
  receive(type: keyof typeof MessageType, fields: Partial<Message> = {}): void {
    this.loop.receive({ ...newMessage(MessageType[type], 1n), from: 2n, term: 1, ...fields })
  }

  /** Receives entries that follow the end of the log. */
  append(entries: Entry[], fields: Partial<Message> = {}): void {
    const { index, term } = this.raft.log.last
    this.receive('MsgApp', { index, logTerm: term, entries, ...fields })
  }

  snapshot(index: number): void {
    const metadata = { index, term: 1, confState: this.raft.membership.toConfState() }
    this.receive('MsgSnap', { snapshot: { data: undefined, metadata } })
  }

  /** Responds to the latest ReadIndex request, as the leader. */
  confirmRead(index: number): void {
    const { entries } = this.sent.findLast(({ type }) => type === MessageType.MsgReadIndex)!
    this.receive('MsgReadIndexResp', { index, entries })
  }

  /** @param term proposes in this term only */
  propose({ type, data }: Entry = entry(0), term?: number): void {
    const id = this.#requestIds.next()
    const failed = (error: unknown): void => this.#noteFailure('proposal', error)
    this.#proposals.register(
      id,
      { deadlineMs: this.loop.deadlineMs(), entry: data, ended: false, applied() {}, failed },
      data!,
    )
    if (term === undefined) this.loop.propose(id, newEntry(type, data))
    else this.loop.proposeInTerm(id, newEntry(type, data), term)
  }

  read(more: Partial<PendingRead> = {}, forwarder?: Forwarder): void {
    const failed = (error: unknown): void => this.#noteFailure('read', error)
    this.loop.read(
      { deadlineMs: this.loop.deadlineMs(), ready: () => this.note('read'), failed, ...more },
      forwarder,
    )
  }

  /** The backend takes no entries for this long. */
  holdApply(ms: number): void {
    this.#backloggedUntilMs = this.clock.monotonicMs() + ms
  }

  /** What the WAL would hold after a power failure now. @param index that of the snapshot to read from */
  durable(index = 0): HardState & { entries: number[] } {
    const { hardState, entries } = Wal.read(this.disk.durableCopy(), WAL_DIR, {
      index,
      term: Math.min(index, 1),
    })
    return { term: 0, vote: 0n, commit: 0, ...hardState, entries: entries.map((each) => each.index) }
  }

  note(line: string): void {
    this.#trace.push(line)
  }

  /** Lets `ms` pass. @returns the trace since the last call */
  async skip(ms: number): Promise<string[]> {
    await this.clock.advance(ms)
    return this.#trace.splice(0)
  }

  /** Lets `ms` pass, and asserts that exactly these things have happened. */
  async after(ms: number, ...expected: string[]): Promise<void> {
    assert.deepEqual(await this.skip(ms), expected)
  }

  #noteFailure(what: string, error: unknown): void {
    this.note(`${what} fails: ${error instanceof ApiError ? error.reason : messageOf(error)}`)
  }

  *#apply(entries: Iterable<Entry>): Task<void> {
    for (const { type, index, data } of entries) {
      if (type === EntryType.EntryConfChange && data)
        this.raft.changeMembership(raftpb.ConfChange.decode(data))
      this.note(`apply ${index}`)
    }
    yield
  }

  #drivenParts(): DrivenParts {
    const slowly = async (line: string): Promise<void> => {
      this.note(line)
      await this.clock.sleep(DISK_MS)
    }
    const transport: Partial<PeerTransport> = {
      activeSinceMs: () => 0,
      isCongested: () => false,
      send: (messages) => {
        assert.ok(messages.length > 0)
        this.sent.push(...messages)
        for (const message of messages) this.note(describe(message))
      },
    }
    return {
      applier: { apply: (entries) => this.#apply(entries) },
      snapshots: {
        applied() {},
        send: ({ to }) => this.note(`send a snapshot to ${to}`),
        deliver: () => assert.fail('the loop delivers no snapshot unasked'),
        save: () => slowly('save the snapshot'),
        install: () => slowly('switch the database'),
      },
      transport: transport as PeerTransport,
      leaseExpiry: { leadershipLost() {} },
      proposalReviewers: this.reviewers,
      v2Barrier: { passes: () => true },
      peerReleases: { withoutV2: () => undefined },
    }
  }
}

/** For example `MsgApp [2,3]`, `MsgAppResp 3` or `MsgVote to 3`. The recipient is left out if it is member 2. */
function describe({ type, to, index, entries, reject }: Message): string {
  const words = [messageTypeName(type)]
  if (type === MessageType.MsgApp) words.push(`[${entries.map((each) => each.index).join()}]`)
  if (type === MessageType.MsgAppResp) words.push(String(index))
  if (reject) words.push('rejected')
  if (to !== 2n) words.push(`to ${to}`)
  return words.join(' ')
}
