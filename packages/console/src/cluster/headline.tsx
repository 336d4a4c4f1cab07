import type { VNode } from 'preact'
import type { Alarm } from '@etcd-ts/client/web'
import { live } from '../feed/live.ts'
import { addressOf } from '../route/route.ts'
import { cluster, readCluster } from './cluster.ts'
import { healthSummary } from './health-summary.ts'
import { disarmCommands } from '../commands/cluster-commands.ts'
import { DialogButton } from '../parts/dialog-button.tsx'
import { ConfirmDialog } from '../parts/confirm-dialog.tsx'
import { commandTarget, request } from '../session/session.ts'
import { words } from '../words/words.ts'

export function Headline(): VNode {
  const { tone, title, advice } = healthSummary()
  const alarms = cluster.value?.facts.alarms ?? []
  return (
    <div class={`headline ${tone}`} role="status">
      <h1>{title}</h1>
      <p>{advice}</p>
      {alarms.length > 0 && live.value?.access.isRoot === true && <ClearAlarm alarms={alarms} />}
    </div>
  )
}

/** The health banner on all other pages. Empty while the cluster is healthy. */
export function HealthBanner(): VNode {
  const { tone, title } = healthSummary()
  return (
    <div role="status">
      {(tone === 'warn' || tone === 'bad') && (
        <a class={`trouble ${tone}`} href={addressOf({ page: 'cluster' })}>
          {title}
        </a>
      )}
    </div>
  )
}

function ClearAlarm({ alarms }: { readonly alarms: readonly Alarm[] }): VNode {
  const run = async (): Promise<void> => {
    for (const alarm of alarms) await request((etcd) => etcd.maintenance.disarm(alarm))
    await readCluster()
  }
  return (
    <DialogButton text={words.clearAlarm}>
      {(onEnd) => (
        <ConfirmDialog
          title={words.clearAlarm}
          action={words.clearAlarm}
          commands={disarmCommands(commandTarget(), alarms)}
          run={run}
          onEnd={onEnd}
        >
          <p>{words.clearAlarmEffect}</p>
        </ConfirmDialog>
      )}
    </DialogButton>
  )
}
