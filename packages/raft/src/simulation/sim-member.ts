import type { Write } from '../effects.ts'
import {
  ConfChangeType,
  type ConfState,
  type Entry,
  type Message,
  MessageType,
  NONE,
  type Snapshot,
  emptyConfState,
} from '../messages.ts'
import type { RaftOptions } from '../options.ts'
import { type Change, changeOf, entryOfChange } from './changes.ts'
import { InspectedRaft } from './inspected-raft.ts'
import { type MemberStore, type StoredState, isBlank } from './member-store.ts'
import type { Plant } from './plants.ts'
import type { SimRandom } from './sim-random.ts'
import { type Observed, type Truth, digestOf } from './truth.ts'

export type MemberOptions = Omit<RaftOptions, 'id' | 'random' | 'electionTimeoutMs'>

/** What a member needs of the group around it. */
export interface Surroundings {
  readonly random: SimRandom
  readonly truth: Truth
  readonly plant: Plant | undefined
  /** The founding members; undefined for a member that joins later. */
  readonly founders: readonly bigint[] | undefined
  /** Members reuse a few read contexts, also across restarts. */
  readonly reusesReadContexts: boolean
  /** Whether the member crashes between two of its steps. */
  crashesAtWork(): boolean
  send(message: Message): void
  trace(text: string): void
}

interface PendingSync {
  readonly write: number
  /** Raft's number of the write, if Raft waits for it. */
  readonly sequence?: number
}

/**
 * A simulated member: Raft, its log, its disk, and a state machine that is a digest of all entries. The simulation runs it step
 * by step, so that it can crash between any two steps.
 */
export class SimMember implements Observed {
  readonly id: bigint
  readonly #store: MemberStore
  readonly #options: MemberOptions
  readonly #around: Surroundings
  #raft: InspectedRaft | undefined
  #toWrite: Write[] = []
  #toApply: (readonly Entry[])[] = []
  /** The write of a founder's first entries, or 0. Raft takes them to be durable, so its effects wait for that. */
  #foundingWrite = 0
  #syncs: PendingSync[] = []
  /** The commit index when each read was requested. The key is the context object, because its bytes may be reused. */
  #reads = new Map<Uint8Array, number>()
  #readCount = 0
  #contextOfRound = new Map<string, Uint8Array>()
  /** State machine. */
  applied = 0
  digest = 0
  confState: ConfState = emptyConfState()
  #appliedTerm = 0
  #snapshotIndex = 0
  #snapshotConfState: ConfState = emptyConfState()
  /** The values at the previous check. */
  commitSeen = 0
  leaderTermSeen = 0

  constructor(id: bigint, store: MemberStore, options: MemberOptions, around: Surroundings) {
    this.id = id
    this.#store = store
    this.#options = options
    this.#around = around
  }

  get isUp(): boolean {
    return this.#raft !== undefined
  }

  get raft(): InspectedRaft {
    if (this.#raft === undefined) throw new Error(`member ${this.id} is down`)
    return this.#raft
  }

  get durable(): StoredState {
    return this.#store.durable
  }

  /** @throws StoreDamage */
  start(): void {
    const { random, founders, truth } = this.#around
    let stored = this.#store.open()
    this.#toWrite = []
    this.#toApply = []
    this.#syncs = []
    this.#reads = new Map()
    this.#contextOfRound = new Map()
    this.#foundingWrite = 0
    if (isBlank(stored) && founders !== undefined) {
      stored = foundingState(founders)
      this.#foundingWrite = this.#store.write(stored)
      this.#syncs.push({ write: this.#foundingWrite })
    }
    this.#restoreState(stored.snapshot)
    const electionTimeoutMs = random.pick([0, 1000, 1000, 5000])
    this.#raft = new InspectedRaft({ ...this.#options, id: this.id, electionTimeoutMs, random }, stored)
    truth.started(this)
    this.commitSeen = this.applied
    this.leaderTermSeen = 0
  }

  crash(): void {
    this.#store.crash(this.#around.random)
    this.#raft = undefined
  }

  #restoreState(snapshot: Snapshot | undefined): void {
    this.applied = this.#snapshotIndex = snapshot?.metadata.index ?? 0
    this.#appliedTerm = snapshot?.metadata.term ?? 0
    this.digest = snapshot?.data === undefined ? 0 : digestFrom(snapshot.data)
    this.confState = snapshot?.metadata.confState ?? emptyConfState()
    this.#snapshotConfState = this.confState
  }

  /** Sends Raft's messages, and queues its other effects. @returns false if there are none */
  takeEffects(): boolean {
    if (this.#store.synced < this.#foundingWrite) return false
    const effects = this.raft.takeEffects()
    if (effects === undefined) return false
    const { messages, write, committed, reads } = effects
    if (write !== undefined) {
      this.#checkAppended(write.entries)
      this.#toWrite.push(write)
    }
    if (committed.length > 0) this.#toApply.push(committed)
    for (const { index, context } of reads) this.#readDone(index, context)
    for (const message of messages) this.#send(message)
    if (this.#around.crashesAtWork()) this.crash()
    return true
  }

  /** Makes the oldest queued write. @returns whether there was one */
  write(): boolean {
    const next = this.#toWrite.shift()
    if (next === undefined) return false
    const { plant, random } = this.#around
    const { sequence, entries, snapshot, isAwaited } = next
    let { hardState } = next
    if (hardState !== undefined && plant === 'voteNotPersisted') hardState = { ...hardState, vote: NONE }
    if (snapshot !== undefined) this.#restoreState(snapshot)
    const write = this.#store.write({ hardState, entries, snapshot })
    if (plant === 'ackBeforeSync') {
      this.#reportSynced(sequence)
      this.#syncs.push({ write })
    } else if (isAwaited) this.#syncs.push({ write, sequence })
    else if (random.chance(50)) this.#syncs.push({ write })
    return true
  }

  /** Starts or completes a sync of the oldest unsynced writes. @returns whether one completed */
  finishSync(): boolean {
    const [first] = this.#syncs
    if (first === undefined) return false
    if (this.#store.synced < first.write) {
      this.#store.sync(this.#around.random.pick(this.#syncs).write)
      if (this.#store.synced < first.write) return false
    }
    while (this.#syncs.length > 0 && this.#syncs[0]!.write <= this.#store.synced) {
      const { sequence } = this.#syncs.shift()!
      if (sequence !== undefined) this.#reportSynced(sequence)
    }
    return true
  }

  #reportSynced(sequence: number): void {
    for (const response of this.raft.ownResponses(sequence)) this.#around.truth.sent(response, this)
    this.raft.synced(sequence)
  }

  #send(message: Message): void {
    if (message.type === MessageType.MsgSnap) message.snapshot = this.#snapshotNow()
    this.#around.truth.sent(message, this)
    this.#around.send(message)
  }

  #snapshotNow(): Snapshot {
    const { applied: index, confState, digest } = this
    return { data: bytesOf(digest), metadata: { index, term: this.#appliedTerm, confState } }
  }

  #checkAppended(entries: readonly Entry[]): void {
    const first = entries[0]
    if (first === undefined) return
    this.#around.truth.appended(this.id, this.raft.log.termAt(first.index - 1)!, entries)
  }

  /** Applies the oldest queued batch. @returns whether there was one */
  apply(): boolean {
    const batch = this.#toApply.shift()
    if (batch === undefined) return false
    const { truth } = this.#around
    for (const entry of batch) {
      truth.applied(this.id, this.applied, entry)
      const change = changeOf(entry)
      if (change !== undefined) {
        const isRejected = losesMajority(this.confState, change)
        this.confState = this.raft.changeMembership(isRejected ? { ...change, nodeId: NONE } : change)
        truth.configured(this.id, entry.index, this.confState)
      }
      this.applied = entry.index
      this.#appliedTerm = entry.term
      this.digest = digestOf(this.digest, entry)
    }
    this.raft.applied(batch)
    return true
  }

  /** Snapshots the current state and compacts the log, retaining `keep` entries. */
  takeSnapshot(keep: number): void {
    if (this.applied <= this.#snapshotIndex) return
    const checkpoint = this.#snapshotNow()
    if (this.#around.plant === 'configNotStored') checkpoint.metadata.confState = this.#snapshotConfState
    this.#snapshotIndex = this.applied
    this.#snapshotConfState = this.confState
    this.#store.write({ checkpoint })
    this.raft.log.compact(this.applied - keep)
    this.#around.trace(`${this.id} takes snapshot ${this.applied}`)
  }

  read(): void {
    const number = this.#readCount++
    const name = `${this.id}/${this.#around.reusesReadContexts ? number % 2 : number}`
    const context = Uint8Array.from(name, (letter) => letter.charCodeAt(0))
    this.#reads.set(context, this.#around.truth.committed)
    this.raft.readIndex(context)
    this.#onReadRequest(context)
  }

  #readDone(index: number, context: Uint8Array): void {
    const committedThen = this.#reads.get(context)
    // Responses can be duplicated, or arrive after a restart.
    if (committedThen === undefined) return
    this.#reads.delete(context)
    this.#around.truth.read(this.id, index, committedThen)
  }

  step(message: Message): void {
    // See `Raft.changeMembership`.
    if (message.type === MessageType.MsgSnap) while (this.apply());
    if (message.type === MessageType.MsgHeartbeatResp) this.#confuse(message)
    this.raft.receive(message)
    if (message.type === MessageType.MsgReadIndex) this.#onReadRequest(message.entries[0]?.data)
  }

  /** `readWithoutQuorum` confirms the newest round, and `readContextReused` records its reader's context. */
  #onReadRequest(context: Uint8Array | undefined): void {
    const { plant } = this.#around
    const { leadership, membership, term } = this.raft
    const label = leadership?.reads.open.at(-1)?.label
    if (label === undefined || context === undefined) return
    if (plant === 'readWithoutQuorum')
      for (const id of membership.voters) leadership?.reads.confirm(id, label)
    if (plant === 'readContextReused') this.#contextOfRound.set(`${term}/${String(label)}`, context)
  }

  /** Injects the bugs that credit a heartbeat response to the wrong read. */
  #confuse(message: Message): void {
    const { leadership, term } = this.raft
    if (leadership === undefined) return
    const newest = leadership.reads.open.at(-1)?.label
    if (this.#around.plant === 'wrongReadConfirmed') message.context = newest
    if (this.#around.plant !== 'readContextReused') return
    const asked = this.#contextOfRound.get(`${term}/${String(message.context)}`)
    const askedLast = this.#contextOfRound.get(`${term}/${String(newest)}`)
    if (asked !== undefined && String(asked) === String(askedLast)) message.context = newest
  }
}

function foundingState(founders: readonly bigint[]): StoredState {
  const entries = founders.map((nodeId, at) => ({
    ...entryOfChange({ type: ConfChangeType.ConfChangeAddNode, nodeId }),
    term: 1,
    index: at + 1,
  }))
  return { hardState: { term: 1, vote: NONE, commit: entries.length }, snapshot: undefined, entries }
}

/**
 * Every member rejects a change that keeps less than a majority of the voters: remaining members that do not know yet
 * that it is committed would need the votes of removed members, whose logs may be more recent than theirs.
 */
function losesMajority({ voters }: ConfState, { type, nodeId }: Change): boolean {
  const takesVote =
    type === ConfChangeType.ConfChangeRemoveNode || type === ConfChangeType.ConfChangeAddLearnerNode
  return takesVote && voters.includes(nodeId) && voters.length <= 2
}

function bytesOf(digest: number): Uint8Array {
  return Uint8Array.of(digest >>> 24, digest >>> 16, digest >>> 8, digest)
}

function digestFrom(bytes: Uint8Array): number {
  return bytes.reduce((digest, byte) => ((digest << 8) | byte) >>> 0, 0)
}
