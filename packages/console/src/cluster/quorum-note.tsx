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
  const site = majoritySiteAfter(members, change)
  const isThere = 'promotes' in change && change.promotes.site === site
  const lost = members.find(
    (each) => isThere && each.site === site && !each.isLearner && each.state === 'down',
  )
  const mayBeHalves = sitesOf(members).length === 0 && voters % 2 === 0
  return (
    <>
      <p>{words.quorum(after)}</p>
      {site !== undefined && <p>{words.majoritySite(site, lost?.label)}</p>}
      {mayBeHalves && after.voters !== voters && <p>{words.unequalSites}</p>}
    </>
  )
}
