import type { VNode } from 'preact'
import { RecentChanges } from '../feed/recent-changes.tsx'
import { words } from '../words/words.ts'
import { ActivityTables } from './activity-tables.tsx'
import { ClusterCharts } from './charts/history-charts.tsx'
import { cluster, clusterFailure } from './cluster.ts'
import { Headline } from './headline.tsx'
import { MemberList } from './member-list.tsx'
import { StoragePanel } from './space/storage-panel.tsx'
import { putCommands } from '../commands/key-commands.ts'
import { EquivalentCommands } from '../parts/equivalent-commands.tsx'
import { SteadyHeight } from '../parts/steady-height.tsx'
import { addressOf } from '../route/route.ts'
import { commandTarget } from '../session/session.ts'

/** The home page: findings, members, storage, the last hour, who causes the load, and recent changes. */
export function ClusterPage(): VNode {
  const now = cluster.value
  const isEmpty = now?.members.some(({ facts }) => facts?.keys === 0 && facts.revision === 1)
  return (
    <main class="cluster">
      <SteadyHeight>
        <Headline />
      </SteadyHeight>
      {now && (
        <div class="dashboard">
          <section class="block" aria-labelledby="now">
            <h2 id="now">{clusterFailure.value === undefined ? words.currentState : words.lastKnownState}</h2>
            <div class="side">
              <MemberList members={now.members} />
              <StoragePanel {...now} />
            </div>
          </section>
          <div class="wide">
            <ClusterCharts members={now.members} />
            <ActivityTables />
          </div>
          <section class="panel" aria-labelledby="newest">
            <h3 id="newest">{words.recentChanges}</h3>
            {isEmpty ? <EmptyStore /> : <RecentChanges />}
          </section>
        </div>
      )}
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
