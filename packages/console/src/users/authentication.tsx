import { useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { turnOffCommands, turnOnCommands } from '../commands/auth-commands.ts'
import { AskButton } from '../parts/ask-button.tsx'
import { Question } from '../parts/question.tsx'
import { ROOT } from '../rights/rights.ts'
import { commandTarget } from '../session/command-target.ts'
import { ask, goOnWithoutUser, signIn } from '../session/session.ts'
import { words } from '../words/words.ts'
import { PasswordField } from './password-field.tsx'
import { users, type Users } from './users.ts'

/** Whether anybody has to sign in, and the switch for it. */
export function Authentication({ all }: { readonly all: Users }): VNode {
  return (
    <div class={`note authentication ${all.isOn ? '' : 'warn'}`}>
      <p>{all.isOn ? words.authenticationIsOn : words.authenticationIsOff}</p>
      {all.isOn ? (
        <AskButton text={words.turnOff}>{(onEnd) => <TurnOff onEnd={onEnd} />}</AskButton>
      ) : (
        <AskButton text={words.turnOn}>{(onEnd) => <TurnOn all={all} onEnd={onEnd} />}</AskButton>
      )}
    </div>
  )
}

/** It takes the user `root` with the role `root`: what is missing of them is created first. */
function TurnOn({ all, onEnd }: { readonly all: Users; readonly onEnd: () => void }): VNode {
  const root = all.users.find(({ name }) => name === ROOT)
  const missing = root === undefined ? 'user' : root.roles.includes(ROOT) ? undefined : 'role'
  const [password, setPassword] = useState('')
  const run = async (): Promise<void> => {
    if (missing === 'user') await ask((etcd) => etcd.users.add(ROOT, password))
    if (missing !== undefined) await ask((etcd) => etcd.users.grant(ROOT, ROOT))
    await ask((etcd) => etcd.setAuthentication(true))
    // Otherwise the page asks by itself who uses it.
    if (missing === 'user') await signIn(ROOT, password)
    await users.refresh()
  }
  return (
    <Question
      title={words.turnOnTitle}
      action={words.turnOn}
      commands={turnOnCommands(commandTarget(), missing)}
      run={run}
      onEnd={onEnd}
    >
      <p>{words.whatTurningOnDoes}</p>
      <p>{missing === 'user' ? words.rootIsMissing : words.rootSignsIn}</p>
      {missing === 'user' && (
        <PasswordField label={words.passwordOfRoot} value={password} onInput={setPassword} />
      )}
    </Question>
  )
}

function TurnOff({ onEnd }: { readonly onEnd: () => void }): VNode {
  const run = async (): Promise<void> => {
    await ask((etcd) => etcd.setAuthentication(false))
    goOnWithoutUser()
    await users.refresh()
  }
  return (
    <Question
      title={words.turnOffTitle}
      action={words.turnOff}
      isLoss
      commands={turnOffCommands(commandTarget())}
      run={run}
      onEnd={onEnd}
    >
      <p>{words.whatTurningOffDoes}</p>
    </Question>
  )
}
