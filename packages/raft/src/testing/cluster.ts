/**
 * A scripted cluster for the scenarios. Its members are a to e, and nothing happens unless the script says so.
 *
 * A log is written as its terms, with any data after a colon: `1 1:x 2:+d`. The data `+d` adds d as a voter, `?d` adds
 * it as a learner, and `-d` removes it. A message is written with its fields that are not zero:
 *
 *     a→b App t2 @3/1 [x _] commit=3       in term 2, after index 3 of term 1: the entry x, and one without data
 *     b→a AppResp t2 @3 reject hint=2/1    b's log may match at index 2, which is of term 1
 */
import assert from 'node:assert/strict'
import {
  ConfChangeType,
  type Entry,
  EntryType,
  type Limits,
  type Message,
  MessageType,
  Raft,
  RaftLog,
  type RaftOptions,
  type SavedState,
  type Snapshot,
  type Warning,
  type Write,
  emptyConfState,
  messageTypeName,
  newEntry,
  newMessage,
} from '../index.ts'

/** The election timeout, in ticks. */
export const E = 10

const NAMES = '_abcde'
const changeTypes: Partial<Record<string, ConfChangeType>> = {
  '+': ConfChangeType.ConfChangeAddNode,
  '?': ConfChangeType.ConfChangeAddLearnerNode,
  '-': ConfChangeType.ConfChangeRemoveNode,
}

const idsOf = (names: string): bigint[] => Array.from(names, (name) => BigInt(NAMES.indexOf(name)))
export const nameOf = (id: bigint): string => NAMES[Number(id)]!
export const bytes = (text: string): Uint8Array => Buffer.from(text)
const textOf = (data: Uint8Array | undefined): string => Buffer.from(data ?? '_').toString()

function proposal(text: string | undefined): Entry {
  if (text === undefined) return newEntry(EntryType.EntryNormal, undefined)
  return newEntry(
    text.charAt(0) in changeTypes ? EntryType.EntryConfChange : EntryType.EntryNormal,
    bytes(text),
  )
}

export function entries(log: string, firstIndex = 1): Entry[] {
  return (log.match(/\S+/g) ?? []).map((word, at) => {
    const [term, text] = word.split(':')
    return { ...proposal(text), term: Number(term), index: firstIndex + at }
  })
}

const logText = (log: readonly Entry[]): string =>
  log.map(({ term, data }) => (data === undefined ? term : `${term}:${textOf(data)}`)).join(' ')

export function snapshotAt(index: number, term: number, voters = 'abc', learners = ''): Snapshot {
  const confState = { ...emptyConfState(), voters: idsOf(voters), learners: idsOf(learners) }
  return { data: undefined, metadata: { index, term, confState } }
}

export function line(message: Message): string {
  const { type, term, index, logTerm, commit, reject, rejectHint, context } = message
  const ofTerm = logTerm > 0 ? `/${logTerm}` : ''
  return [
    `${nameOf(message.from)}→${nameOf(message.to)} ${messageTypeName(type).slice('Msg'.length)}`,
    term > 0 && `t${term}`,
    index > 0 && `@${index}${reject ? '' : ofTerm}`,
    message.entries.length > 0 && `[${message.entries.map(({ data }) => textOf(data)).join(' ')}]`,
    commit > 0 && `commit=${commit}`,
    reject && 'reject',
    rejectHint > 0 && (reject ? `hint=${rejectHint}${ofTerm}` : `${rejectHint}ms`),
    context && (context.length === 8 ? `round=${Buffer.from(context).readDoubleBE()}` : textOf(context)),
  ]
    .filter(Boolean)
    .join(' ')
}

export interface MemberSetup {
  /** What is on its disk. `term` is by default that of the last entry. */
  readonly log?: string
  readonly term?: number
  readonly commit?: number
  /** The random part of each election timeout. */
  readonly extraTicks?: number
  readonly timeoutMs?: number
}

export interface Setup extends Partial<Record<'a' | 'b' | 'c' | 'd' | 'e', MemberSetup>> {
  readonly voters?: string
  readonly learners?: string
  readonly preVote?: boolean
  readonly limits?: Partial<Limits>
}

interface Disk extends Pick<SavedState, 'hardState'> {
  readonly snapshot: Snapshot
  readonly entries: readonly Entry[]
}

/** A `Raft` with its driver. Writes and batches complete immediately, unless the script stalls them. */
export class TestMember {
  readonly id: bigint
  raft!: Raft
  disk: Disk
  isDiskStalled = false
  isApplyStalled = false
  /** The writes in flight, and the batches that have been handed out. */
  writes: Write[] = []
  batches: (readonly Entry[])[] = []
  /** The state machine: the data of the applied entries. */
  applied: string[] = []
  /** Each is `context@index`. */
  readonly reads: string[] = []
  readonly warnings: Warning[] = []
  extraTicks: number
  #outbox: Message[] = []
  readonly #options: RaftOptions

  constructor(name: 'a' | 'b' | 'c' | 'd' | 'e', setup: Setup) {
    const { log = '', term, commit = 0, extraTicks = 0, timeoutMs = 0 } = setup[name] ?? {}
    this.id = idsOf(name)[0]!
    this.extraTicks = extraTicks
    this.#options = {
      id: this.id,
      electionTicks: E,
      electionTimeoutMs: timeoutMs,
      preVote: setup.preVote ?? true,
      random: { below: () => this.extraTicks },
      limits: {
        messageBytes: Infinity,
        inflightMessages: Infinity,
        inflightBytes: Infinity,
        catchUpBytes: Infinity,
        unappliedBytes: Infinity,
        ...setup.limits,
      },
    }
    const stored = entries(log)
    const hardState = { term: term ?? stored.at(-1)?.term ?? 0, vote: 0n, commit }
    this.disk = { hardState, snapshot: snapshotAt(0, 0, setup.voters, setup.learners), entries: stored }
    this.restart()
  }

  /** Crashes, which loses all that is not on the disk, and starts again. */
  restart(disk = this.disk): void {
    const { hardState, snapshot } = (this.disk = disk)
    const log = new RaftLog(snapshot.metadata, disk.entries)
    this.raft = new Raft(this.#options, { hardState, confState: snapshot.metadata.confState, log })
    this.writes = []
    this.batches = []
    this.#outbox = []
    this.#restore(snapshot)
    this.work()
  }

  /** For example `follower of a in term 2`. */
  get status(): string {
    const { role, leader, term } = this.raft
    return `${role}${role === 'follower' && leader !== 0n ? ` of ${nameOf(leader)}` : ''} in term ${term}`
  }

  get log(): string {
    const { log } = this.raft
    return logText(log.read(log.firstIndex, log.lastIndex))
  }

  get storedLog(): string {
    return logText(this.disk.entries)
  }

  /** The voters, and after a `?` any learners. */
  get members(): string {
    const { voters, learners } = this.raft.membership
    return voters.map(nameOf).join('') + learners.map((id) => `?${nameOf(id)}`).join('')
  }

  tick(count = 1): this {
    for (let i = 0; i < count; i++) this.raft.tick()
    return this.work()
  }

  campaign(): this {
    this.raft.campaign()
    return this.work()
  }

  /** Proposes one batch. @returns false if it was dropped */
  propose(...texts: string[]): boolean {
    const isAccepted = this.raft.propose(texts.map(proposal))
    this.work()
    return isAccepted
  }

  read(context: string): this {
    this.raft.readIndex(bytes(context))
    return this.work()
  }

  receive(...messages: Message[]): this {
    for (const message of messages) if (message.to === this.id) this.raft.receive(message)
    return this.work()
  }

  /** Receives a message that the script makes up, by default of this member's term. @returns what it sends in turn */
  hear(from: TestMember, type: keyof typeof MessageType, fields: Partial<Message> = {}): string[] {
    this.take()
    const blank = newMessage(MessageType[type], this.id)
    return this.receive({ ...blank, from: from.id, term: this.raft.term, ...fields }).sent()
  }

  /** Takes this member's messages off the network, to lose them or to deliver them later. */
  take(): Message[] {
    return this.work().#outbox.splice(0)
  }

  /** Like `take`, as lines. */
  sent(): string[] {
    return this.take().map(line)
  }

  /** Completes the oldest writes in flight, by default all. */
  sync(count = this.writes.length): this {
    for (const write of this.writes.splice(0, count)) this.#store(write)
    return this.work()
  }

  /** Applies the oldest batches, by default all. */
  apply(count = this.batches.length): this {
    for (const batch of this.batches.splice(0, count)) this.#apply(batch)
    return this.work()
  }

  /** Carries out Raft's effects until there are none. */
  work(): this {
    for (;;) {
      if (!this.isApplyStalled) for (const batch of this.batches.splice(0)) this.#apply(batch)
      if (!this.isDiskStalled) for (const write of this.writes.splice(0)) this.#store(write)
      const { hasEffects } = this.raft
      const effects = this.raft.takeEffects()
      assert.equal(effects !== undefined, hasEffects)
      if (effects === undefined) return this
      for (const message of effects.messages)
        this.#outbox.push(
          message.type === MessageType.MsgSnap ? { ...message, snapshot: this.#snapshot() } : message,
        )
      if (effects.write !== undefined) this.writes.push(effects.write)
      if (effects.committed.length > 0) this.batches.push(effects.committed)
      for (const { context, index } of effects.reads) this.reads.push(`${textOf(context)}@${index}`)
      this.warnings.push(...effects.warnings)
    }
  }

  #store({ sequence, hardState, snapshot, entries, isAwaited }: Write): void {
    const from = entries[0]?.index ?? Infinity
    const kept = snapshot === undefined ? this.disk.entries.filter(({ index }) => index < from) : []
    this.disk = {
      hardState: hardState ?? this.disk.hardState,
      snapshot: snapshot ?? this.disk.snapshot,
      entries: [...kept, ...entries],
    }
    if (snapshot !== undefined) this.#restore(snapshot)
    if (isAwaited) this.raft.synced(sequence)
  }

  #apply(batch: readonly Entry[]): void {
    for (const { data } of batch) {
      if (data === undefined) continue
      const text = textOf(data)
      this.applied.push(text)
      const type = changeTypes[text.charAt(0)]
      if (type !== undefined) this.raft.changeMembership({ type, nodeId: idsOf(text)[1]! })
    }
    this.raft.applied(batch)
  }

  #snapshot(): Snapshot {
    const { log, membership } = this.raft
    const metadata = {
      index: log.applied,
      term: log.termAt(log.applied)!,
      confState: membership.toConfState(),
    }
    return { data: bytes(this.applied.join(' ')), metadata }
  }

  #restore({ data }: Snapshot): void {
    this.applied = data === undefined ? [] : textOf(data).split(' ')
  }
}

export class Cluster {
  readonly a: TestMember
  readonly b: TestMember
  readonly c: TestMember
  readonly d: TestMember
  readonly e: TestMember
  readonly all: readonly TestMember[]
  /** For destructuring, as in `const { cluster, a, b } = new Cluster()`. */
  readonly cluster = this
  #isolated: bigint[] = []

  /** The voters are by default a, b and c. The others run too, and wait to be added. */
  constructor(setup: Setup = {}) {
    this.all = [
      (this.a = new TestMember('a', setup)),
      (this.b = new TestMember('b', setup)),
      (this.c = new TestMember('c', setup)),
      (this.d = new TestMember('d', setup)),
      (this.e = new TestMember('e', setup)),
    ]
  }

  /** From now on, messages between `members` and the others are lost. */
  isolate(...members: TestMember[]): void {
    this.#isolated = members.map(({ id }) => id)
  }

  heal(): void {
    this.isolate()
  }

  /** Delivers the messages that have been sent, but not those that they cause. @returns those that arrived */
  deliver(): string[] {
    const arrived: string[] = []
    for (const [sender, messages] of this.all.map((member) => [member, member.take()] as const))
      for (const message of messages) {
        const arrives = this.#isolated.includes(sender.id) === this.#isolated.includes(message.to)
        if (arrives) {
          arrived.push(line(message))
          this.all[Number(message.to) - 1]!.receive(message)
        }
        if (message.type === MessageType.MsgSnap) sender.raft.reportSnapshot(message.to, arrives)
      }
    return arrived
  }

  /** Delivers messages until there are none. @returns those that arrived */
  settle(): string[] {
    const arrived: string[] = []
    for (let some; (some = this.deliver()).length > 0;) {
      arrived.push(...some)
      assert.ok(arrived.length < 1000, 'the members never fall silent')
    }
    return arrived
  }

  /** Time passes for all members, and the network is fast. */
  tick(count = 1): void {
    for (let i = 0; i < count; i++) {
      for (const member of this.all) member.tick()
      this.settle()
    }
  }

  /** The others stop being loyal to their leader, and vote on `candidate`. */
  elect(candidate: TestMember): void {
    for (const member of this.all) {
      if (member === candidate || member.raft.role !== 'follower') continue
      member.raft.isReluctant = true
      member.tick(E).raft.isReluctant = false
    }
    candidate.campaign()
    this.settle()
    assert.equal(candidate.raft.role, 'leader')
  }
}

/** A cluster that has just elected a. Without stored logs, that is in term 1, and all have committed entry 1. */
export function ledByA(setup: Setup = {}): Cluster {
  const cluster = new Cluster(setup)
  cluster.a.campaign()
  cluster.settle()
  assert.equal(cluster.a.raft.role, 'leader')
  return cluster
}

/** The lines that contain `text`. */
export const only = (text: string, lines: string[]): string[] => lines.filter((one) => one.includes(text))
