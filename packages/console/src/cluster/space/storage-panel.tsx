import type { VNode } from 'preact'
import { live } from '../../feed/live.ts'
import { addressOf } from '../../route/route.ts'
import { count } from '../../words/amounts.ts'
import { words } from '../../words/words.ts'
import type { Cluster } from '../cluster.ts'
import { Compact, Defragment, DownloadSnapshot } from '../maintenance.tsx'
import { planOf } from './plan.ts'
import { SpaceBar, SpaceLegend } from './space-bar.tsx'

/** The fullest member, because it is the first to raise the alarm that stops all writes. */
export function StoragePanel({ members, findings }: Cluster): VNode {
  const { known, unknown, data } = planOf(members, findings)
  const [fullest] = known
  const { keys, revision = 0 } = fullest?.facts ?? {}
  return (
    <section class="panel" aria-labelledby="space">
      <header>
        <h3 id="space">{known.length > 1 ? words.storageOfFullest : words.storage}</h3>
        <a class="aside" href={addressOf({ page: 'space' })}>
          {words.space.details}
        </a>
      </header>
      {fullest && <SpaceBar member={fullest} data={data} isNamed={members.length > 1} />}
      <SpaceLegend known={known.slice(0, 1)} data={data} />
      {unknown.length > 0 && <p class="aside">{words.noFiguresFrom(unknown.map(({ label }) => label))}</p>}
      <dl class="figures">
        {keys !== undefined && <Figure name={words.keys} value={count(keys)} />}
        <Figure name={words.revision} value={String(revision)} />
      </dl>
      {live.value?.access.isRoot === true && (
        <div class="toolbar">
          <DownloadSnapshot />
          <Compact />
          <Defragment members={members} />
        </div>
      )}
    </section>
  )
}

function Figure({ name, value }: { readonly name: string; readonly value: string }): VNode {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{value}</dd>
    </div>
  )
}
