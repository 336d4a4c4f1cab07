/** What one does with roles. */
import { useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { compareBytes } from '@etcd-ts/api'
import type { Permission } from '@etcd-ts/client/web'
import {
  addRoleCommands,
  allowCommands,
  deleteRoleCommands,
  disallowCommands,
} from '../commands/auth-commands.ts'
import { Question } from '../parts/question.tsx'
import { go } from '../route/location.ts'
import { commandTarget } from '../session/command-target.ts'
import { words } from '../words/words.ts'
import { KeysChoice } from './keys-choice.tsx'
import { keysLabel } from './keys-text.tsx'
import { NameField } from './name-field.tsx'
import { keysOf, type NamedKeys } from '../rights/named-keys.ts'
import { change } from './users.ts'

interface AskRoleProps {
  readonly role: string
  /** Who has it. */
  readonly users: readonly string[]
  readonly onEnd: () => void
}

/** Creates a role, and goes on to its page, where it gets its permissions. */
export function NewRole({ onEnd }: { readonly onEnd: () => void }): VNode {
  const [name, setName] = useState('')
  const run = async (): Promise<void> => {
    await change((etcd) => etcd.roles.add(name))
    go({ page: 'role', name })
  }
  return (
    <Question
      title={words.newRole}
      action={words.create}
      commands={addRoleCommands(commandTarget(), name || 'NAME')}
      run={run}
      onEnd={onEnd}
    >
      <NameField value={name} onInput={setName} />
    </Question>
  )
}

export function DeleteRole({ role, users, onEnd }: AskRoleProps): VNode {
  const run = async (): Promise<void> => {
    await change((etcd) => etcd.roles.remove(role))
    go({ page: 'users' }, { replace: true })
  }
  return (
    <Question
      title={`${words.delete}: ${role}`}
      action={words.delete}
      isLoss
      commands={deleteRoleCommands(commandTarget(), role)}
      run={run}
      onEnd={onEnd}
    >
      <p>{words.concerns(users)}</p>
    </Question>
  )
}

const accesses = ['read', 'write', 'readwrite'] as const satisfies Permission['access'][]

/** Lets a role read or write keys. */
export function Allow({ role, users, onEnd }: AskRoleProps): VNode {
  const [access, setAccess] = useState<Permission['access']>('readwrite')
  const [named, setNamed] = useState<NamedKeys>({ are: 'prefix', text: '' })
  const permission = { keys: keysOf(named), access }
  const run = async (): Promise<void> => {
    const { keys } = permission
    const isEmpty =
      typeof keys === 'object' && 'to' in keys && keys.to && compareBytes(keys.from, keys.to) >= 0
    if (isEmpty) throw new RangeError(words.noKeysBetween)
    await change((etcd) => etcd.roles.grant(role, permission))
  }
  return (
    <Question
      title={`${words.allowMore}: ${role}`}
      action={words.allow}
      commands={allowCommands(commandTarget(), role, permission)}
      run={run}
      onEnd={onEnd}
    >
      <label>
        {words.itMay}
        <select
          value={access}
          onChange={({ currentTarget }) => setAccess(accesses[currentTarget.selectedIndex]!)}
        >
          {accesses.map((access) => (
            <option key={access} value={access}>
              {words.mayAccess[access]}
            </option>
          ))}
        </select>
      </label>
      <KeysChoice named={named} onChoose={setNamed} />
      <p>{words.concerns(users)}</p>
    </Question>
  )
}

/** @param keys exactly as they were allowed */
export function Disallow({
  role,
  users,
  keys,
  onEnd,
}: AskRoleProps & { readonly keys: Permission['keys'] }): VNode {
  return (
    <Question
      title={`${words.takeAway}: ${keysLabel(keys)}`}
      action={words.takeAway}
      commands={disallowCommands(commandTarget(), role, keys)}
      run={() => change((etcd) => etcd.roles.revoke(role, keys))}
      onEnd={onEnd}
    >
      <p>{words.concerns(users)}</p>
    </Question>
  )
}
