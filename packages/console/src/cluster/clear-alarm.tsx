import type { VNode } from 'preact'
import type { Alarm } from '@etcd-ts/client/web'
import { disarmCommands } from '../commands/cluster-commands.ts'
import { AskButton } from '../parts/ask-button.tsx'
import { Question } from '../parts/question.tsx'
import { commandTarget } from '../session/command-target.ts'
import { ask } from '../session/session.ts'
import { words } from '../words/words.ts'
import { readCluster } from './cluster.ts'

/** Clears alarms, once what has raised them is gone. */
export function ClearAlarm({ alarms }: { readonly alarms: readonly Alarm[] }): VNode {
  const run = async (): Promise<void> => {
    for (const alarm of alarms) await ask((etcd) => etcd.maintenance.disarm(alarm))
    await readCluster()
  }
  return (
    <AskButton text={words.clearAlarm}>
      {(onEnd) => (
        <Question
          title={words.clearAlarm}
          action={words.clearAlarm}
          commands={disarmCommands(commandTarget(), alarms)}
          run={run}
          onEnd={onEnd}
        >
          <p>{words.whatClearingDoes}</p>
        </Question>
      )}
    </AskButton>
  )
}
