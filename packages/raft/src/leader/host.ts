import type { Warning } from '../effects.ts'
import type { ElectionTimer } from '../election-timer.ts'
import type { RaftLog } from '../log/raft-log.ts'
import type { WriteQueue } from '../log/write-queue.ts'
import type { Membership } from '../membership.ts'
import type { MessageOf, PeerMessage } from '../message-fields.ts'
import type { RaftOptions } from '../options.ts'

/** What a leadership may use of the `Member` that holds it. It can end itself, but never change the term or the vote. */
export interface Host {
  readonly id: bigint
  readonly term: number
  readonly options: RaftOptions
  readonly membership: Membership
  readonly log: RaftLog
  readonly writes: Pick<WriteQueue, 'countWhenDurable'>
  readonly timer: ElectionTimer
  message<Type extends PeerMessage['type']>(type: Type, to: bigint): MessageOf<Type>
  send(message: PeerMessage): void
  answerRead(context: Uint8Array, index: number): void
  warn(warning: Warning): void
  resign(): void
}
