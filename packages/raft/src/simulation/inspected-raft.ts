import type { Leader } from '../leader/leader.ts'
import { RaftLog } from '../log/raft-log.ts'
import type { OwnShare } from '../log/write-queue.ts'
import type { Member } from '../member.ts'
import { type Message, MessageType, emptyConfState, newMessage } from '../messages.ts'
import type { RaftOptions } from '../options.ts'
import { Raft } from '../raft.ts'
import type { StoredState } from './member-store.ts'

const responseTypes = {
  preVote: MessageType.MsgPreVoteResp,
  vote: MessageType.MsgVoteResp,
  entries: MessageType.MsgAppResp,
} satisfies Record<OwnShare['kind'], MessageType>

/** The real Raft, with its inner state open to the checks. */
export class InspectedRaft extends Raft {
  constructor(options: RaftOptions, { hardState, snapshot, entries }: StoredState) {
    const base = snapshot?.metadata ?? { index: 0, term: 0, confState: emptyConfState() }
    // The commit index alone is not synced, so it may be behind the snapshot, whose contents are committed.
    const commit = Math.max(hardState.commit, base.index)
    const later = entries.filter(({ index }) => index > base.index)
    super(options, {
      hardState: { ...hardState, commit },
      confState: base.confState,
      log: new RaftLog(base, later),
    })
  }

  get inside(): Member {
    return this.member
  }

  get leadership(): Leader | undefined {
    const { role } = this.member
    return role.kind === 'leader' ? role : undefined
  }

  /** The member's own votes and acknowledgements that `synced(sequence)` will count, as a peer would send them. */
  ownResponses(sequence: number): Message[] {
    const { id, member } = this
    return member.writes.inFlight
      .flatMap((write) => (write.sequence <= sequence ? write.waiting.shares : []))
      .map((share) => ({
        ...newMessage(responseTypes[share.kind], id),
        from: id,
        term: share.term,
        index: share.kind === 'entries' ? share.index : 0,
      }))
  }
}
