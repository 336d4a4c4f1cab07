import type { VNode } from 'preact'
import { sitesOf } from '@etcd-ts/client/sites'
import { live } from '../feed/live.ts'
import { PlainText } from '../parts/plain-text.tsx'
import { addressOf } from '../route/route.ts'
import { ownMember } from '../session/connection.ts'
import { count } from '../words/amounts.ts'
import { words } from '../words/words.ts'
import { AddMember } from './add-member.tsx'
import { idText, type MemberView } from './member-views.ts'

export const tones = {
  leader: 'good',
  follower: 'good',
  learner: 'good',
  notStarted: 'warn',
  down: 'warn',
} as const

/** A lag of up to this many log entries is normal under load, and is not shown. */
const BEHIND_MIN = 1000

export function MemberList({ members }: { readonly members: readonly MemberView[] }): VNode {
  // The costs hold only while all voters are running.
  const sites = members.some(({ isLearner, state }) => !isLearner && state === 'down') ? [] : sitesOf(members)
  return (
    <section class="panel" aria-labelledby="members">
      <header>
        <h3 id="members">{words.members}</h3>
        {live.value?.access.isRoot === true && <AddMember members={members} />}
      </header>
      <ul class="members">
        {members.map(
          ({ id, label, state, phase, site, leaderRank = 0, entriesBehind = 0, clientUrls, endpoint }) => (
            <li key={idText(id)}>
              <span class={`dot ${phase ? 'warn' : tones[state]}`} />
              <a href={addressOf({ page: 'member', id: idText(id) })}>
                <PlainText text={label} />
              </a>
              <span>
                {phase ? words.notReady : words.memberStates[state]}
                {entriesBehind > BEHIND_MIN && `, ${words.behind(count(entriesBehind))}`}
              </span>
              <span class="aside">
                <PlainText text={phase ?? clientUrls.join(' ')} />
                {site && ` · ${words.site} ${site}`}
                {leaderRank > 0 && ` · ${words.leaderRank} ${leaderRank}`}
                {endpoint === ownMember && members.length > 1 && ` · ${words.servesThisPage}`}
              </span>
            </li>
          ),
        )}
      </ul>
      {sites.map(({ name, cost }) => (
        <p key={name} class="aside">
          {words.siteCosts[cost](name)}
        </p>
      ))}
    </section>
  )
}
