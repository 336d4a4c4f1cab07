import type { VNode } from 'preact'
import { RecentChanges } from '../feed/recent-changes.tsx'
import { words } from '../words/words.ts'
import { cluster } from './cluster.ts'
import { Headline } from './headline.tsx'
import { MemberList } from './member-list.tsx'
import { SpaceMeter } from './space-meter.tsx'
import { putCommands } from '../commands/key-commands.ts'
import { EquivalentCommands } from '../parts/equivalent-commands.tsx'
import { addressOf } from '../route/route.ts'
import { commandTarget } from '../session/session.ts'

/** The home page: cluster health, members, storage and recent changes. */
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
          <h2 id="newest">{words.recentChanges}</h2>
          {now?.keys === 0 && now.facts.status.revision === 1 ? <EmptyStore /> : <RecentChanges />}
        </section>
      </div>
    </main>
  )
}

function EmptyStore(): VNode {
  return (
    <div class="empty">
      <p>{words.emptyStore}</p>
      <a class="button primary" href={addressOf({ page: 'keys', key: 'greeting' })}>
        {words.firstKey}
      </a>
      <EquivalentCommands commands={putCommands(commandTarget(), 'greeting', 'hello')} />
    </div>
  )
}
