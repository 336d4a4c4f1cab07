import type { VNode } from 'preact'
import { words } from '../words/words.ts'
import type { MemberView } from './member-views.ts'
import { type MemberChange, quorumAfter } from './quorum.ts'

interface QuorumNoteProps {
  readonly members: readonly MemberView[]
  readonly change: MemberChange
}

/** What a membership change does to the quorum. */
export function QuorumNote({ members, change }: QuorumNoteProps): VNode {
  const voters = members.filter(({ isLearner }) => !isLearner).length
  const after = quorumAfter(members, change)
  return (
    <>
      <p>{words.quorum(after)}</p>
      {voters % 2 === 0 && after.voters !== voters && <p>{words.unequalSites}</p>}
    </>
  )
}
