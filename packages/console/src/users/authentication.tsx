import { useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { disableAuthCommands, enableAuthCommands } from '../commands/auth-commands.ts'
import { DialogButton } from '../parts/dialog-button.tsx'
import { ConfirmDialog } from '../parts/confirm-dialog.tsx'
import { ROOT } from '../access/access.ts'
import { commandTarget, request, useAnonymousSession, signIn } from '../session/session.ts'
import { words } from '../words/words.ts'
import { PasswordField } from './fields.tsx'
import { users, type Users } from './users.ts'

export function Authentication({ all }: { readonly all: Users }): VNode {
  return (
    <div class={`note authentication ${all.isOn ? '' : 'warn'}`}>
      <p>{all.isOn ? words.authenticationIsOn : words.authenticationIsOff}</p>
      {all.isOn ? (
        <DialogButton text={words.disable}>{(onEnd) => <DisableAuth onEnd={onEnd} />}</DialogButton>
      ) : (
        <DialogButton text={words.enable}>{(onEnd) => <EnableAuth all={all} onEnd={onEnd} />}</DialogButton>
      )}
    </div>
  )
}

/** Authentication requires the root user with the root role, so this creates or grants whichever is missing first. */
function EnableAuth({ all, onEnd }: { readonly all: Users; readonly onEnd: () => void }): VNode {
  const root = all.users.find(({ name }) => name === ROOT)
  const missing = root === undefined ? 'user' : root.roles.includes(ROOT) ? undefined : 'role'
  const [password, setPassword] = useState('')
  const run = async (): Promise<void> => {
    if (missing === 'user') await request((etcd) => etcd.users.add(ROOT, password))
    if (missing !== undefined) await request((etcd) => etcd.users.grant(ROOT, ROOT))
    await request((etcd) => etcd.setAuthentication(true))
    // For an existing root user the password is unknown, and the next request opens the sign-in dialog.
    if (missing === 'user') await signIn(ROOT, password)
    await users.refresh()
  }
  return (
    <ConfirmDialog
      title={words.enableTitle}
      action={words.enable}
      commands={enableAuthCommands(commandTarget(), missing)}
      run={run}
      onEnd={onEnd}
    >
      <p>{words.enableEffect}</p>
      <p>{missing === 'user' ? words.rootIsMissing : words.rootSignsIn}</p>
      {missing === 'user' && (
        <PasswordField label={words.passwordOfRoot} value={password} onInput={setPassword} />
      )}
    </ConfirmDialog>
  )
}

function DisableAuth({ onEnd }: { readonly onEnd: () => void }): VNode {
  const run = async (): Promise<void> => {
    await request((etcd) => etcd.setAuthentication(false))
    useAnonymousSession()
    await users.refresh()
  }
  return (
    <ConfirmDialog
      title={words.disableTitle}
      action={words.disable}
      isDestructive
      commands={disableAuthCommands(commandTarget())}
      run={run}
      onEnd={onEnd}
    >
      <p>{words.disableEffect}</p>
    </ConfirmDialog>
  )
}
