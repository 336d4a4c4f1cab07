import type { VNode } from 'preact'
import type { Member } from '@etcd-ts/client/web'
import { live } from '../feed/live.ts'
import { DialogButton } from '../parts/dialog-button.tsx'
import { PlainText } from '../parts/plain-text.tsx'
import { count, size } from '../words/amounts.ts'
import { words } from '../words/words.ts'
import { cluster } from './cluster.ts'
import { type ClusterFacts, entriesBehind, idText, nameOf, stateOf } from './health.ts'
import { MemberActionDialog, type MemberAction } from './member-actions.tsx'
import { isNewcomer } from './statuses.ts'

export function MemberPage({ id }: { readonly id: string }): VNode {
  const facts = cluster.value?.facts
  const member = facts?.members?.find((member) => idText(member.id) === id)
  return (
    <main class="cluster">
      {facts && member && <MemberView member={member} facts={facts} />}
      {facts?.members && !member && <p>{words.noSuchMember}</p>}
    </main>
  )
}

function MemberView({ member, facts }: { readonly member: Member; readonly facts: ClusterFacts }): VNode {
  const { id, peerUrls, clientUrls } = member
  const state = stateOf(member, facts)
  const status = facts.statuses.get(id)
  const rows = [
    [words.memberId, idText(id)],
    [words.version, status?.version],
    [words.storage, status && size(status.sizeBytes)],
    [words.lag, status && count(entriesBehind(member, facts) ?? 0)],
    [words.clientUrls, clientUrls.join(' ')],
    [words.peerUrls, peerUrls.join(' ')],
  ] as const
  return (
    <article class="panel member" aria-labelledby="member">
      <h1 id="member">
        <PlainText text={nameOf(id, facts.members ?? [])} />
      </h1>
      <p>{words.memberStates[state]}</p>
      <dl class="rows">
        {rows.map(([name, value]) => value && <Row key={name} name={name} value={value} />)}
      </dl>
      {isNewcomer(member) && (
        <p class="note">
          {words.joinedSince}{' '}
          <button type="button" onClick={() => location.reload()}>
            {words.reload}
          </button>
        </p>
      )}
      {live.value?.access.isRoot === true && <Actions member={member} facts={facts} />}
    </article>
  )
}

function Row({ name, value }: { readonly name: string; readonly value: string }): VNode {
  return (
    <div>
      <dt>{name}</dt>
      <dd>
        <PlainText text={value} />
      </dd>
    </div>
  )
}

function Actions({ member, facts }: { readonly member: Member; readonly facts: ClusterFacts }): VNode {
  const offered: Record<MemberAction, boolean> = {
    promote: member.isLearner,
    lead: stateOf(member, facts) === 'follower',
    remove: (facts.members?.length ?? 0) > 1,
  }
  const actions = (Object.keys(offered) as MemberAction[]).filter((action) => offered[action])
  return (
    <div class="toolbar">
      {actions.map((action) => (
        <DialogButton key={action} text={words.memberActions[action]}>
          {(onEnd) => <MemberActionDialog action={action} member={member} facts={facts} onEnd={onEnd} />}
        </DialogButton>
      ))}
    </div>
  )
}
