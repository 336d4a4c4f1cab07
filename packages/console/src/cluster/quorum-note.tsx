import type { VNode } from 'preact'
import { sitesOf } from '@etcd-ts/client/sites'
import { words } from '../words/words.ts'
import type { MemberView } from './member-views.ts'
import { type MemberChange, majoritySiteAfter, quorumAfter } from './quorum.ts'

interface QuorumNoteProps {
  readonly members: readonly MemberView[]
  readonly change: MemberChange
}

/** What a membership change does to the quorum. */
export function QuorumNote({ members, change }: QuorumNoteProps): VNode {
  const voters = members.filter(({ isLearner }) => !isLearner).length
  const after = quorumAfter(members, change)
  const sites = sitesOf(members)
  const majority = majoritySiteAfter(members, change)
  const lost = sites.find(({ name }) => name === majority)?.voters.find(({ state }) => state === 'down')
  return (
    <>
      <p>{words.quorum(after)}</p>
      {majority !== undefined && (
        <p>{words.majoritySite(majority, 'promotes' in change ? lost?.label : undefined)}</p>
      )}
      {sites.length === 0 && voters % 2 === 0 && after.voters !== voters && <p>{words.unequalSites}</p>}
    </>
  )
}
