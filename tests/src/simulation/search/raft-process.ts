import { EntryType, type Message, MessageType, type Snapshot, newEntry } from '@etcd-ts/raft'
import {
  type Change,
  type Claim,
  InspectedRaft,
  type StoreWrite,
  type StoredState,
  changeOf,
  claimOf,
  describeLog,
  entryOfChange,
} from '@etcd-ts/raft/simulation'
import { entryKey, writeKey } from './wal-state.ts'

export type Input =
  | Message
  | Change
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

const ELECTION_TICKS = 2
const OPTIONS = {
  electionTicks: ELECTION_TICKS,
  electionTimeoutMs: 0,
  random: { below: () => 0 },
  limits: {
    messageBytes: Infinity,
    inflightMessages: Infinity,
    inflightBytes: Infinity,
    catchUpBytes: Infinity,
    unappliedBytes: Infinity,
  },
}

/**
 * Drives the real Raft as the server does, but returns its messages and writes instead of performing them. It sets the
 * timer before each input, so that time plays no part: no vote request is ignored, and no leader checks its quorum.
 */
export class RaftProcess {
  readonly raft: InspectedRaft

  constructor(id: bigint, stored: StoredState, preVote: boolean) {
    this.raft = new InspectedRaft({ ...OPTIONS, id, preVote }, stored)
  }

  get awaitsSync(): boolean {
    return this.raft.inside.writes.inFlight.length > 0
  }

  /** Everything on which the later behaviour depends. */
  get key(): string {
    const { id, log, term, vote, leader, membership, inside } = this.raft
    const { role } = inside
    const parts: unknown[] = [id, inside.options.preVote, role.kind, leader, membership.ids, term, vote]
    parts.push(
      describeLog(log),
      log.read(log.firstIndex, log.lastIndex).map(entryKey),
      ...this.#waitingKeys(),
    )
    if (role.kind === 'candidate' || role.kind === 'preCandidate')
      parts.push(membership.ids.map((voter) => role.tally.grants.get(voter)))
    if (role.kind === 'preCandidate')
      parts.push(role.election && membership.ids.map((voter) => role.election?.grants.get(voter)))
    if (role.kind === 'leader') {
      parts.push(role.changeBarrier > log.applied && role.changeBarrier, role.ownMatch)
      for (const { peer, match, isActive, announced, flow } of role.links.values()) {
        parts.push(peer, match, isActive, flow.kind)
        if (flow.kind === 'installing') parts.push(flow.index)
        else parts.push(flow.next, flow.isWaiting, announced < Math.min(log.committed, flow.next - 1))
        if (flow.kind === 'streaming') parts.push(flow.window.appends.length)
      }
    }
    return parts.join('|')
  }

  /** What the next sync will cause. */
  #waitingKeys(): Set<string> {
    const { raft } = this
    const keys = new Set(raft.ownResponses(Infinity).map(messageKey))
    for (const { term, last, waiting } of raft.inside.writes.inFlight) {
      for (const message of waiting.messages) keys.add(messageKey(message))
      if (last.index > raft.log.durable) keys.add(`durable ${term} ${last.index}/${last.term}`)
      keys.add(writeKey({ snapshot: waiting.snapshot }))
    }
    return keys
  }

  step(input: Input): Output {
    const { raft } = this
    const output: Output = { sent: [], writes: [] }
    this.#take(input, output)
    for (let effects; (effects = raft.takeEffects()) !== undefined;) {
      const { messages, write, committed } = effects
      for (const message of input === 'synced' ? withoutRepeats(messages) : messages)
        this.#send(message, output)
      if (write !== undefined) output.writes.push(write)
      for (const change of committed.map(changeOf)) if (change !== undefined) raft.changeMembership(change)
      if (committed.length > 0) raft.applied(committed)
    }
    return output
  }

  #take(input: Input, output: Output): void {
    const { raft } = this
    const { log } = raft
    raft.inside.timer.ticks = input === 'heartbeat' ? 0 : ELECTION_TICKS
    switch (input) {
      case 'start':
        return
      case 'synced':
        for (const response of raft.ownResponses(Infinity)) this.#send(response, output)
        return raft.synced(Infinity)
      case 'timeout':
        return raft.campaign()
      case 'heartbeat':
        // By now the transport has given up on what was in flight, so the responses make the leader search again.
        for (const id of raft.membership.ids) {
          raft.reportSnapshot(id, false)
          raft.reportUnreachable(id)
        }
        return raft.tick()
      case 'proposal':
        return void raft.propose([newEntry(EntryType.EntryNormal, Uint8Array.of(1))])
      case 'compaction':
        if (log.applied < log.firstIndex) return
        output.writes.push({ snapshot: this.#snapshot() })
        return log.compact(log.applied)
      default:
        if ('nodeId' in input) raft.propose([entryOfChange(input)])
        else raft.receive(input)
    }
  }

  #snapshot(): Snapshot {
    const { log, membership } = this.raft
    const index = log.applied
    return {
      metadata: { index, term: log.termAt(index)!, confState: membership.toConfState() },
      data: undefined,
    }
  }

  #send(message: Message, output: Output): void {
    if (message.type === MessageType.MsgSnap) message.snapshot = this.#snapshot()
    output.sent.push({ message, claim: claimOf(message, this.raft) })
  }
}

/** A message that has waited twice for one sync is sent once, as if the network had lost the other. */
function withoutRepeats(messages: readonly Message[]): Iterable<Message> {
  return new Map(messages.map((message) => [messageKey(message), message])).values()
}

export function messageKey(message: Message): string {
  const { type, from, to, term, logTerm, index, commit, reject, rejectHint } = message
  return [type, from, to, term, logTerm, index, commit, reject, rejectHint, writeKey(message)].join()
}
