import type { VNode } from 'preact'
import { live } from '../feed/live.ts'
import { PlainText } from '../parts/plain-text.tsx'
import { addressOf } from '../route/route.ts'
import { count } from '../words/amounts.ts'
import { words } from '../words/words.ts'
import { AddMember } from './add-member.tsx'
import { type ClusterFacts, entriesBehind, idText, nameOf, stateOf } from './health.ts'

const tones = { leader: 'good', follower: 'good', learner: 'good', notStarted: 'warn', down: 'warn' } as const

/** A lag of up to this many log entries is normal under load, and is not shown. */
const BEHIND_MIN = 1000

export function MemberList({ facts }: { readonly facts: ClusterFacts }): VNode | null {
  const { members, status } = facts
  if (members === undefined) return null
  return (
    <section class="panel" aria-labelledby="members">
      <h2 id="members">{words.members}</h2>
      <ul class="members">
        {members.map((member) => {
          const state = stateOf(member, facts)
          const behind = entriesBehind(member, facts) ?? 0
          return (
            <li key={idText(member.id)}>
              <span class={`dot ${tones[state]}`} />
              <a href={addressOf({ page: 'member', id: idText(member.id) })}>
                <PlainText text={nameOf(member.id, members)} />
              </a>
              <span>
                {words.memberStates[state]}
                {behind > BEHIND_MIN && `, ${words.behind(count(behind))}`}
              </span>
              <span class="aside">
                <PlainText text={member.clientUrls.join(' ')} />
                {member.id === status.memberId && members.length > 1 && ` · ${words.servesThisPage}`}
              </span>
            </li>
          )
        })}
      </ul>
      {live.value?.access.isRoot === true && <AddMember facts={facts} />}
    </section>
  )
}
