import { useState } from 'preact/hooks'
import type { VNode } from 'preact'
import {
  addUserCommands,
  deleteUserCommands,
  grantRoleCommands,
  passwordCommands,
  revokeRoleCommands,
} from '../commands/auth-commands.ts'
import { ConfirmDialog } from '../parts/confirm-dialog.tsx'
import { ROOT } from '../access/access.ts'
import { go } from '../route/location.ts'
import { commandTarget, request, session, signIn } from '../session/session.ts'
import { words } from '../words/words.ts'
import { NameField, PasswordField } from './fields.tsx'
import { change, type Role, type User } from './users.ts'

interface UserDialogProps {
  readonly user: string
  readonly onEnd: () => void
}

/** Creates a user and opens its page, where roles can be granted. */
export function NewUser({ onEnd }: { readonly onEnd: () => void }): VNode {
  const [name, setName] = useState('')
  const [password, setPassword] = useState('')
  const [hasPassword, setHasPassword] = useState(true)
  const run = async (): Promise<void> => {
    await change((etcd) => etcd.users.add(name, hasPassword ? password : undefined))
    go({ page: 'user', name })
  }
  return (
    <ConfirmDialog
      title={words.newUser}
      action={words.create}
      commands={addUserCommands(commandTarget(), name || 'NAME', hasPassword)}
      run={run}
      onEnd={onEnd}
    >
      <NameField value={name} onInput={setName} />
      {hasPassword && <PasswordField label={words.password} value={password} onInput={setPassword} />}
      <label class="check">
        <input
          type="checkbox"
          checked={!hasPassword}
          onChange={({ currentTarget }) => setHasPassword(!currentTarget.checked)}
        />
        {words.byCertificate}
      </label>
    </ConfirmDialog>
  )
}

export function NewPassword({ user, onEnd }: UserDialogProps): VNode {
  const [password, setPassword] = useState('')
  const run = async (): Promise<void> => {
    await request((etcd) => etcd.users.setPassword(user, password))
    if (user === session.peek().user) await signIn(user, password)
  }
  return (
    <ConfirmDialog
      title={`${words.newPassword}: ${user}`}
      action={words.change}
      commands={passwordCommands(commandTarget(), user)}
      run={run}
      onEnd={onEnd}
    >
      <PasswordField label={words.newPassword} value={password} onInput={setPassword} />
      <p>{words.newPasswordEffect}</p>
    </ConfirmDialog>
  )
}

export function DeleteUser({ user, onEnd }: UserDialogProps): VNode {
  const run = async (): Promise<void> => {
    await change((etcd) => etcd.users.remove(user))
    go({ page: 'users' }, { replace: true })
  }
  return (
    <ConfirmDialog
      title={`${words.delete}: ${user}`}
      action={words.delete}
      isDestructive
      commands={deleteUserCommands(commandTarget(), user)}
      run={run}
      onEnd={onEnd}
    >
      <p>{words.deleteUserEffect}</p>
    </ConfirmDialog>
  )
}

/** @param roles all existing roles */
export function GrantRole({
  user: { name, roles: had },
  roles,
  onEnd,
}: {
  readonly user: User
  readonly roles: readonly Role[]
  readonly onEnd: () => void
}): VNode {
  // The root role can be granted without having been created.
  const names = [...roles.map(({ name }) => name).filter((role) => role !== ROOT), ROOT]
  const offered = names.filter((role) => !had.includes(role))
  const [chosen, choose] = useState(offered[0] ?? ROOT)
  return (
    <ConfirmDialog
      title={`${words.grantRole}: ${name}`}
      action={words.grant}
      commands={grantRoleCommands(commandTarget(), name, chosen)}
      run={() => change((etcd) => etcd.users.grant(name, chosen))}
      onEnd={onEnd}
    >
      <label>
        {words.role}
        <select value={chosen} onChange={({ currentTarget }) => choose(currentTarget.value)}>
          {offered.map((role) => (
            <option key={role}>{role}</option>
          ))}
        </select>
      </label>
      {chosen === ROOT && <p class="note warn">{words.rootMayAll}</p>}
    </ConfirmDialog>
  )
}

export function RevokeRole({ user, role, onEnd }: UserDialogProps & { readonly role: string }): VNode {
  return (
    <ConfirmDialog
      title={`${words.revoke}: ${role}`}
      action={words.revoke}
      commands={revokeRoleCommands(commandTarget(), user, role)}
      run={() => change((etcd) => etcd.users.revoke(user, role))}
      onEnd={onEnd}
    >
      <p>{words.revokeRoleEffect(user)}</p>
    </ConfirmDialog>
  )
}
