/** Handles linearizable reads on the leader, without an entry in the log (dissertation, section 6.4). */
import { type Message, MessageType, NONE, newMessage } from './messages.ts'
import type { Progress } from './progress.ts'
import type { RaftCore } from './raft-core.ts'
import { broadcastHeartbeat, maybeSendAppend } from './replication.ts'
import type { Leader } from './role.ts'

export function handleReadIndex(raft: RaftCore, role: Leader, request: Message): void {
  if (request.entries[0]?.data === undefined) {
    raft.logger.error?.(`${raft.name} ignored a MsgReadIndex without context`)
  } else if (hasCommittedInTerm(raft)) {
    confirm(raft, role, request)
  } else {
    // Entries of earlier terms may have been committed, and answered for, without this leader knowing; even
    // the only voter may have lost its commit index in a crash.
    role.earlyReads.push(request)
  }
}

/** After the first commit of the term: serves the reads that had to wait for it. */
export function releaseEarlyReads(raft: RaftCore, role: Leader): void {
  if (role.earlyReads.length === 0 || !hasCommittedInTerm(raft)) return
  const requests = role.earlyReads
  role.earlyReads = []
  for (const request of requests) confirm(raft, role, request)
}

/** Whether this leader's commit index is up to date: it knows that of earlier terms once one of its own is committed. */
function hasCommittedInTerm(raft: RaftCore): boolean {
  return raft.log.term(raft.log.committed) === raft.term
}

function confirm(raft: RaftCore, role: Leader, request: Message): void {
  const { committed } = raft.log
  // If this is the only voter, nobody else can have been elected.
  if (raft.options.readOnlyOption === 'leaseBased' || raft.tracker.isOnlyVoter(raft.id)) {
    answer(raft, request, committed)
    return
  }
  broadcastHeartbeat(raft, role.reads.add(request, committed, raft.id))
}

export function handleHeartbeatResponse(
  raft: RaftCore,
  role: Leader,
  progress: Progress,
  message: Message,
): void {
  progress.recentActive = true
  progress.isFlowPaused = false
  // Even if a member lacks nothing: the answer to an empty append is what ends its probing.
  if (progress.match < raft.log.lastIndex || progress.state === 'probe') {
    maybeSendAppend(raft, message.from, true)
  }
  const { context, from } = message
  if (raft.options.readOnlyOption !== 'safe' || context === undefined) return
  const acks = role.reads.acknowledge(from, context)
  if (acks === undefined || raft.tracker.tally(acks) !== 'won') return
  for (const { request, index } of role.reads.take(context)) answer(raft, request, index)
}

/** Tells the reader, here or at the member that forwarded the request, which index it has to wait for. */
function answer(raft: RaftCore, request: Message, index: number): void {
  const { from, entries } = request
  const requestCtx = entries[0]?.data
  if (requestCtx === undefined) return
  if (from === NONE || from === raft.id) {
    raft.readStates.push({ index, requestCtx })
    return
  }
  const response = newMessage(MessageType.MsgReadIndexResp, from)
  response.index = index
  response.entries = entries
  raft.send(response)
}
