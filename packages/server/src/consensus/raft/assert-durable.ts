import {
  type Entry,
  InvariantError,
  type Message,
  MessageType,
  type Raft,
  messageTypeName,
} from '@etcd-ts/raft'
import type { Wal } from '@etcd-ts/wal'

type Durable = Pick<Wal, 'durableState' | 'durableIndex'>

/**
 * Asserts that a message of Raft claims no term, vote or entry that the WAL could still lose.
 *
 * @param currentTerm the sender's term now, which may be later than the message's
 * @throws InvariantError, after which the member must stop
 * @see docs/internals/raft-rules.md, "Durability"
 */
export function assertDurable(message: Message, wal: Durable, currentTerm: number): void {
  if (isDurable(message, wal, currentTerm)) return
  throw new InvariantError(
    `${messageTypeName(message.type)} of term ${message.term} and index ${message.index} is ahead of the WAL, which has synced term ${wal.durableState.term} and index ${wal.durableIndex}`,
  )
}

/**
 * The same for a leader's own share in the commit of its entries.
 *
 * @param last the last entry of a write that is about to be reported as synced
 */
export function assertOwnEntriesDurable(last: Entry | undefined, wal: Durable, raft: Raft): void {
  if (raft.role !== 'leader' || last?.term !== raft.term || last.index <= wal.durableIndex) return
  throw new InvariantError(
    `entry ${last.index} is ahead of the WAL, which has synced index ${wal.durableIndex}`,
  )
}

function isDurable(
  { type, from, to, term, index, reject }: Message,
  wal: Durable,
  currentTerm: number,
): boolean {
  switch (type) {
    case MessageType.MsgVote:
    case MessageType.MsgApp:
    case MessageType.MsgHeartbeat:
      return hasVoted(wal, term, from)
    case MessageType.MsgVoteResp:
      return reject || hasVoted(wal, term, to)
    case MessageType.MsgAppResp:
      // The leader of a later term may have replaced the entries since.
      return reject || (wal.durableState.term >= term && (wal.durableIndex >= index || currentTerm > term))
    default:
      return true
  }
}

/** Whether the member can never cast another vote in `term`. */
function hasVoted({ durableState }: Durable, term: number, candidate: bigint): boolean {
  return durableState.term > term || (durableState.term === term && durableState.vote === candidate)
}
