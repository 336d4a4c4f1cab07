// Presents the core of the previous release through today's interface, configured as that release's server does.
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { raftpb } from '@etcd-ts/api'
import type { Core, Effects, Entry, Message, NewCore, Options, SavedState, Write } from './core.ts'

// oxlint-disable-next-line typescript/no-explicit-any -- that build does not exist when this file is compiled
type Untyped = any

/** @param root the built tree of the previous release */
export async function loadPreviousCore(root: string): Promise<NewCore> {
  const build: Untyped = await import(pathToFileURL(join(root, 'packages/raft/dist/index.js')).href)
  return (options, saved) => new PreviousCore(build, options, saved)
}

class PreviousCore implements Core {
  readonly log: Core['log']
  readonly #storage: Untyped
  readonly #node: Untyped
  readonly #raft: Untyped
  #sequence = 0
  readonly #awaited: { sequence: number; responses: Message[] }[] = []
  readonly #applying: Message[] = []
  #released: Message[] = []

  constructor(build: Untyped, { limits, ...options }: Options, { hardState, snapshot, entries }: SavedState) {
    const storage = (this.#storage = new build.MemoryStorage())
    if (snapshot !== undefined) storage.applySnapshot({ data: undefined, metadata: snapshot })
    storage.setHardState(hardState)
    storage.append(entries)
    this.#node = new build.RawNode({
      ...options,
      storage,
      applied: snapshot?.index,
      heartbeatTicks: 1,
      asyncStorageWrites: true,
      checkQuorum: true,
      omitRedundantMessages: true,
      namesSuccessor: true,
      maxSizePerMessage: limits.messageBytes,
      maxInflightMessages: limits.inflightMessages,
      maxInflightBytes: limits.inflightBytes,
      maxCatchUpBytes: limits.catchUpBytes,
      maxUncommittedSize: limits.unappliedBytes,
    })
    this.#raft = this.#node.raft
    // Intended difference: there is one batch to apply at a time.
    const { log } = this.#raft
    const [hasBatch, batch] = [log.hasNextCommitted.bind(log), log.nextCommitted.bind(log)]
    log.hasNextCommitted = (...args: unknown[]) => this.#applying.length === 0 && hasBatch(...args)
    log.nextCommitted = (...args: unknown[]) => (this.#applying.length === 0 ? batch(...args) : [])
    this.log = new PreviousLog(this.#raft.log, storage)
  }

  get term(): number {
    return this.#raft.term
  }
  get vote(): bigint {
    return this.#raft.vote
  }
  get role(): Core['role'] {
    return this.#raft.raftState
  }
  get leader(): bigint {
    return this.#raft.lead
  }
  get transferee(): bigint {
    return this.#raft.role.transferee ?? 0n
  }
  get silentTicks(): number {
    return this.#raft.electionElapsed
  }
  get isReluctant(): boolean {
    return this.#raft.isReluctant
  }
  set isReluctant(isReluctant) {
    this.#raft.isReluctant = isReluctant
  }
  get membership(): Core['membership'] {
    const { config, ids } = this.#raft.tracker
    return { voters: config.voters.incoming, learners: config.learners, ids }
  }

  tick: Core['tick'] = () => this.#node.tick()
  readIndex: Core['readIndex'] = (context) => this.#node.readIndex(context)
  campaign: Core['campaign'] = () => this.#node.campaign()
  transferLeadership: Core['transferLeadership'] = (to) => this.#node.transferLeader(to)
  stepDown: Core['stepDown'] = (successor) => this.#raft.stepDown(successor)
  reportUnreachable: Core['reportUnreachable'] = (id) => this.#node.reportUnreachable(id)
  reportGone: Core['reportGone'] = (id) => this.#node.reportGone(id)
  reportSnapshot: Core['reportSnapshot'] = (id, isDelivered) => this.#node.reportSnapshot(id, isDelivered)
  changeMembership: Core['changeMembership'] = (change) => this.#node.applyConfChange(change)
  isConfirmedBy: Core['isConfirmedBy'] = (id, term) => this.#node.isConfirmedBy(id, term)

  receive(message: Message): boolean {
    // Intended difference: while a snapshot is on its way, every rejection is stale.
    const peer = this.#raft.tracker.progress.get(message.from)
    const isRejection = message.type === raftpb.MessageType.MsgAppResp && message.reject
    if (isRejection && peer?.state === 'snapshot' && message.index === peer.next - 1) message.index--
    return this.#offer(() => this.#node.step(message) !== 'proposalDropped')
  }

  propose(entries: Entry[]): boolean {
    return this.#offer(() => this.#node.proposeEntries(entries) === undefined)
  }

  /** Intended difference: a membership change in a dropped batch no longer holds up the next one. */
  #offer(isAccepted: () => boolean): boolean {
    const { role } = this.#raft
    const barrier = role.pendingConfIndex
    if (isAccepted()) return true
    if (role.kind === 'leader') role.pendingConfIndex = barrier
    return false
  }

  postponeQuorumCheck(): void {
    if (this.role === 'leader' && this.silentTicks > 0) this.#raft.electionElapsed--
  }

  matchIndexes(): Map<bigint, number> {
    const indexes = new Map<bigint, number>()
    if (this.role === 'leader')
      for (const [id, { match }] of this.#raft.tracker.progress) indexes.set(id, match)
    return indexes
  }

  takeEffects(): Effects | undefined {
    if (this.#released.length === 0 && !this.#node.hasReady()) return undefined
    const ready = this.#node.ready()
    const messages = this.#released
    this.#released = []
    let write: Write | undefined
    for (const message of ready.messages as Message[]) {
      if (message.type === raftpb.MessageType.MsgStorageAppend) write = this.#write(message, ready.hardState)
      else if (message.type === raftpb.MessageType.MsgStorageApply) this.#applying.push(...message.responses)
      else if (message.to === this.#raft.id) this.#node.step(message)
      else messages.push(message.snapshot === undefined ? message : { ...message, snapshot: undefined })
    }
    const reads = ready.readStates.map(({ requestCtx, index }: Untyped) => ({ context: requestCtx, index }))
    return { messages, write, committed: ready.committedEntries, reads }
  }

  #write({ snapshot, entries, responses }: Message, hardState: Write['hardState']): Write {
    if (snapshot !== undefined) this.#storage.applySnapshot(snapshot)
    this.#storage.append(entries)
    const sequence = ++this.#sequence
    if (responses.length > 0) this.#awaited.push({ sequence, responses })
    return { sequence, hardState, snapshot, entries, isAwaited: responses.length > 0 }
  }

  synced(sequence: number): void {
    while (this.#awaited[0] !== undefined && this.#awaited[0].sequence <= sequence) {
      for (const response of this.#awaited.shift()!.responses) {
        if (response.to === this.#raft.id) this.#node.step(response)
        else this.#released.push(response)
      }
    }
  }

  applied(entries: readonly Entry[]): void {
    // Today's core assumes that a snapshot is at the applied index.
    this.#storage.createSnapshot(entries.at(-1)!.index, undefined, undefined)
    this.#node.step(this.#applying.shift())
  }
}

class PreviousLog {
  readonly #log: Untyped
  readonly #storage: Untyped

  constructor(log: Untyped, storage: Untyped) {
    this.#log = log
    this.#storage = storage
  }

  get firstIndex(): number {
    return this.#log.firstIndex
  }
  get lastIndex(): number {
    return this.#log.lastIndex
  }
  get committed(): number {
    return this.#log.committed
  }
  get applied(): number {
    return this.#log.applied
  }

  termAt = (index: number): number | undefined =>
    this.#log.term(index) < 0 ? undefined : this.#log.term(index)
  has = (index: number, term: number): boolean => this.#log.matchesTerm(index, term)
  read = (first: number, last: number, bytesMax = Infinity): Entry[] =>
    this.#log.slice(first, last + 1, bytesMax)
  pack = (index: number): number => this.#storage.pack(index)
  compact = (index: number): void => this.#storage.compact(index)
}
