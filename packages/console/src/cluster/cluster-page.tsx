import type { VNode } from 'preact'
import { NewestChanges } from '../feed/newest-changes.tsx'
import { words } from '../words/words.ts'
import { cluster } from './cluster.ts'
import { EmptyStore } from './empty-store.tsx'
import { Headline } from './headline.tsx'
import { MemberList } from './member-list.tsx'
import { SpaceMeter } from './space-meter.tsx'

/** The first page: whether all is well, and what is going on. */
export function ClusterPage(): VNode {
  const now = cluster.value
  return (
    <main class="cluster">
      <Headline />
      {now?.v2 === 'unprotected' && (
        <p class="trouble" role="alert">
          {words.v2.isUnprotected}
        </p>
      )}
      <div class="columns">
        <div>
          {now && <MemberList facts={now.facts} />}
          {now && <SpaceMeter {...now} />}
        </div>
        <section class="panel" aria-labelledby="newest">
          <h2 id="newest">{words.newestChanges}</h2>
          {now?.keys === 0 && now.facts.status.revision === 1 ? <EmptyStore /> : <NewestChanges />}
        </section>
      </div>
    </main>
  )
}
