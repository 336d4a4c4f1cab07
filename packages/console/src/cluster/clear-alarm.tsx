import type { VNode } from 'preact'
import { etcdserverpb } from '@etcd-ts/api'
import type { Alarm } from '@etcd-ts/client/web'
import { disarmCommands } from '../commands/cluster-commands.ts'
import { ConfirmDialog } from '../parts/confirm-dialog.tsx'
import { DialogButton } from '../parts/dialog-button.tsx'
import { commandTarget, request } from '../session/session.ts'
import { words } from '../words/words.ts'
import { cluster, readCluster } from './cluster.ts'

const { NOSPACE, CORRUPT } = etcdserverpb.AlarmType

interface ClearAlarmProps {
  readonly type: Alarm['type']
  readonly isPrimary?: boolean
  /** Throws if the alarm must stay. */
  readonly check?: () => Promise<void>
}

/** Disarms the alarms of one type, on all members. */
export function ClearAlarm({ type, isPrimary = false, check }: ClearAlarmProps): VNode {
  const reported = (cluster.value?.members ?? []).flatMap(({ facts }) => facts?.alarms ?? [])
  const ofType = reported.filter((alarm) => alarm.type === (type === 'noSpace' ? NOSPACE : CORRUPT))
  const shown = [...new Set(ofType.map(({ memberId }) => memberId))].map((memberId) => ({ memberId, type }))
  const run = async (): Promise<void> => {
    await check?.()
    await request(async ({ maintenance }) => {
      for (const alarm of await maintenance.alarms()) if (alarm.type === type) await maintenance.disarm(alarm)
    })
    await readCluster()
  }
  return (
    <DialogButton text={words.clearAlarm} isPrimary={isPrimary}>
      {(onEnd) => (
        <ConfirmDialog
          title={words.clearAlarm}
          action={words.clearAlarm}
          commands={disarmCommands(commandTarget(), shown)}
          run={run}
          onEnd={onEnd}
        >
          <p>{words.clearAlarmEffect}</p>
        </ConfirmDialog>
      )}
    </DialogButton>
  )
}
