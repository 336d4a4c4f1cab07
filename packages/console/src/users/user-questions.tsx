/** What one does with users. */
import { useState } from 'preact/hooks'
import type { VNode } from 'preact'
import {
  addUserCommands,
  deleteUserCommands,
  giveRoleCommands,
  passwordCommands,
  takeRoleCommands,
} from '../commands/auth-commands.ts'
import { Question } from '../parts/question.tsx'
import { ROOT } from '../rights/rights.ts'
import { go } from '../route/location.ts'
import { commandTarget } from '../session/command-target.ts'
import { ask, session, signIn } from '../session/session.ts'
import { words } from '../words/words.ts'
import { NameField } from './name-field.tsx'
import { PasswordField } from './password-field.tsx'
import { change, type Role, type User } from './users.ts'

interface AskUserProps {
  readonly user: string
  readonly onEnd: () => void
}

/** Creates a user, and goes on to its page, where it gets its roles. */
export function NewUser({ onEnd }: { readonly onEnd: () => void }): VNode {
  const [name, setName] = useState('')
  const [password, setPassword] = useState('')
  const [hasPassword, setHasPassword] = useState(true)
  const run = async (): Promise<void> => {
    await change((etcd) => etcd.users.add(name, hasPassword ? password : undefined))
    go({ page: 'user', name })
  }
  return (
    <Question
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
    </Question>
  )
}

export function NewPassword({ user, onEnd }: AskUserProps): VNode {
  const [password, setPassword] = useState('')
  const run = async (): Promise<void> => {
    await ask((etcd) => etcd.users.setPassword(user, password))
    if (user === session.peek().user) await signIn(user, password)
  }
  return (
    <Question
      title={`${words.newPassword}: ${user}`}
      action={words.change}
      commands={passwordCommands(commandTarget(), user)}
      run={run}
      onEnd={onEnd}
    >
      <PasswordField label={words.newPassword} value={password} onInput={setPassword} />
      <p>{words.whatNewPasswordDoes}</p>
    </Question>
  )
}

export function DeleteUser({ user, onEnd }: AskUserProps): VNode {
  const run = async (): Promise<void> => {
    await change((etcd) => etcd.users.remove(user))
    go({ page: 'users' }, { replace: true })
  }
  return (
    <Question
      title={`${words.delete}: ${user}`}
      action={words.delete}
      isLoss
      commands={deleteUserCommands(commandTarget(), user)}
      run={run}
      onEnd={onEnd}
    >
      <p>{words.whatDeletingUserDoes}</p>
    </Question>
  )
}

/** @param roles all that there are */
export function GiveRole({
  user: { name, roles: had },
  roles,
  onEnd,
}: {
  readonly user: User
  readonly roles: readonly Role[]
  readonly onEnd: () => void
}): VNode {
  // The role `root` need not exist for that.
  const names = [...roles.map(({ name }) => name).filter((role) => role !== ROOT), ROOT]
  const offered = names.filter((role) => !had.includes(role))
  const [chosen, choose] = useState(offered[0] ?? ROOT)
  return (
    <Question
      title={`${words.giveRole}: ${name}`}
      action={words.give}
      commands={giveRoleCommands(commandTarget(), name, chosen)}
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
    </Question>
  )
}

export function TakeRole({ user, role, onEnd }: AskUserProps & { readonly role: string }): VNode {
  return (
    <Question
      title={`${words.takeAway}: ${role}`}
      action={words.takeAway}
      commands={takeRoleCommands(commandTarget(), user, role)}
      run={() => change((etcd) => etcd.users.revoke(user, role))}
      onEnd={onEnd}
    >
      <p>{words.whatTakingRoleDoes(user)}</p>
    </Question>
  )
}
