import {
  type ConfChange,
  type ConfState,
  LOCAL_APPEND_THREAD,
  LOCAL_APPLY_THREAD,
  MemoryStorage,
  type Message,
  MessageType,
  NO_LIMIT,
  RawNode,
  confChangeOf,
  describeProgress,
} from '@etcd-ts/raft'
import { type Claim, type StoreWrite, type StoredState, claimOf } from '@etcd-ts/raft/simulation'
import { entryKey, writeKey } from './wal-state.ts'

export type Input =
  | Message
  | ConfChange
  | 'start'
  /** All writes so far are durable. */
  | 'synced'
  | 'timeout'
  | 'heartbeat'
  | 'proposal'
  | 'compaction'

export interface Output {
  /** They leave before the writes are made. */
  readonly sent: { readonly message: Message; readonly claim: Claim | undefined }[]
  readonly writes: StoreWrite[]
}

/** Drives the real Raft as the server does, but returns its messages and writes instead of performing them. */
export class RaftProcess {
  readonly node: RawNode
  readonly #storage = new MemoryStorage()
  #confState: ConfState
  /** The responses that wait for a sync. A repeated one is dropped, as the network might do. */
  readonly #waiting = new Map<string, Message>()

  constructor(id: bigint, { hardState, snapshot, entries }: StoredState, preVote: boolean) {
    const storage = this.#storage
    if (snapshot !== undefined) storage.applySnapshot(snapshot)
    storage.setHardState(hardState)
    storage.append(entries)
    this.#confState = storage.initialState().confState
    // Without `checkQuorum` no vote request is ignored, so time plays no part.
    this.node = new RawNode({
      id,
      storage,
      preVote,
      electionTicks: 2,
      heartbeatTicks: 1,
      random: { below: () => 0 },
      asyncStorageWrites: true,
      omitRedundantMessages: true,
    })
  }

  get awaitsSync(): boolean {
    return this.#waiting.size > 0
  }

  /** Everything on which the later behaviour depends. */
  get key(): string {
    const { id, log, role, tracker, hardState, lead, options } = this.node.raft
    const parts: unknown[] = [id, options.preVote, role.kind, lead, tracker.ids, writeKey({ hardState })]
    parts.push(log.describe(), log.firstIndex, log.term(log.firstIndex - 1))
    parts.push(log.entries(log.firstIndex, NO_LIMIT).map(entryKey), ...this.#waiting.keys())
    if ('votes' in role) parts.push(tracker.ids.map((voter) => role.votes.get(voter)))
    if ('election' in role)
      parts.push(role.election && tracker.ids.map((voter) => role.election?.votes.get(voter)))
    if (role.kind === 'leader') {
      parts.push(role.pendingConfIndex > log.applied && role.pendingConfIndex)
      for (const progress of tracker.progress.values())
        parts.push(describeProgress(progress), progress.canBumpCommit(log.committed))
    }
    return parts.join('|')
  }

  step(input: Input): Output {
    const output: Output = { sent: [], writes: [] }
    this.#take(input, output)
    while (this.node.hasReady()) {
      const { messages, hardState } = this.node.ready()
      for (const message of messages) {
        if (message.to === LOCAL_APPLY_THREAD) this.#apply(message)
        else if (message.to !== LOCAL_APPEND_THREAD) this.#send(message, output)
        else {
          this.#append(message)
          output.writes.push({ hardState, entries: message.entries, snapshot: message.snapshot })
        }
      }
    }
    return output
  }

  #take(input: Input, output: Output): void {
    const { node } = this
    const { log, tracker } = node.raft
    switch (input) {
      case 'start':
        return
      case 'synced':
        for (const response of this.#waiting.values()) this.#send(response, output)
        return this.#waiting.clear()
      case 'timeout':
        return node.campaign()
      case 'heartbeat':
        // By now the transport has given up on what was in flight, so the responses make the leader probe again.
        for (const id of tracker.ids.filter((other) => other !== node.raft.id)) {
          node.reportSnapshot(id, false)
          node.reportUnreachable(id)
        }
        return node.tick()
      case 'proposal':
        return void node.propose(Uint8Array.of(1))
      case 'compaction':
        if (log.applied < log.firstIndex) return
        output.writes.push({
          snapshot: this.#storage.createSnapshot(log.applied, this.#confState, undefined),
        })
        return this.#storage.compact(log.applied)
      default:
        if ('nodeId' in input) node.proposeConfChange(input)
        else node.step({ ...input, entries: [...input.entries] })
    }
  }

  #append({ entries, snapshot, responses }: Message): void {
    if (snapshot !== undefined) {
      this.#storage.applySnapshot(snapshot)
      this.#confState = snapshot.metadata.confState
    }
    this.#storage.append(entries)
    for (const response of responses) this.#waiting.set(messageKey(response), response)
  }

  #apply({ entries, responses }: Message): void {
    for (const change of entries.map(confChangeOf))
      if (change !== undefined) this.#confState = this.node.applyConfChange(change)
    for (const response of responses) this.node.step(response)
  }

  #send(message: Message, output: Output): void {
    const { raft } = this.node
    if (message.type === MessageType.MsgSnap) {
      const index = raft.log.applied
      const metadata = { index, term: raft.log.term(index), confState: this.#confState }
      message.snapshot = { metadata, data: undefined }
    }
    output.sent.push({ message, claim: claimOf(message, raft) })
    if (message.to === raft.id) this.node.step(message)
  }
}

export function messageKey(message: Message): string {
  const { type, from, to, term, logTerm, index, commit, reject, rejectHint } = message
  return [type, from, to, term, logTerm, index, commit, reject, rejectHint, writeKey(message)].join()
}
