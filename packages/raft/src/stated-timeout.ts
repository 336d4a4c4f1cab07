/**
 * Operators keep leadership away from a member by giving it a longer election timeout. The messages that start an
 * election early therefore state their sender's timeout, in `rejectHint`, which etcd reads only in append responses.
 */
import type { Message } from './messages.ts'
import type { RaftCore } from './raft-core.ts'

export function stateTimeout({ options }: RaftCore, message: Message): void {
  message.rejectHint = options.electionTimeoutMs
}

/** Positive if this member's timeout is longer than the sender's, negative if shorter, and 0 if equal or unknown. */
export function compareTimeout({ options }: RaftCore, { rejectHint }: Message): number {
  return options.electionTimeoutMs === 0 || rejectHint === 0 ? 0 : options.electionTimeoutMs - rejectHint
}
