import { useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { compareBytes } from '@etcd-ts/api'
import type { Permission } from '@etcd-ts/client/web'
import {
  addRoleCommands,
  grantPermissionCommands,
  deleteRoleCommands,
  revokePermissionCommands,
} from '../commands/auth-commands.ts'
import { ConfirmDialog } from '../parts/confirm-dialog.tsx'
import { go } from '../route/location.ts'
import { commandTarget } from '../session/session.ts'
import { words } from '../words/words.ts'
import { KeysChoice } from './keys-choice.tsx'
import { keysLabel } from './permissions.tsx'
import { NameField } from './fields.tsx'
import { keysOf, type NamedKeys } from '../access/named-keys.ts'
import { change } from './users.ts'

interface RoleDialogProps {
  readonly role: string
  readonly users: readonly string[]
  readonly onEnd: () => void
}

/** Creates a role and opens its page, where permissions can be granted. */
export function NewRole({ onEnd }: { readonly onEnd: () => void }): VNode {
  const [name, setName] = useState('')
  const run = async (): Promise<void> => {
    await change((etcd) => etcd.roles.add(name))
    go({ page: 'role', name })
  }
  return (
    <ConfirmDialog
      title={words.newRole}
      action={words.create}
      commands={addRoleCommands(commandTarget(), name || 'NAME')}
      run={run}
      onEnd={onEnd}
    >
      <NameField value={name} onInput={setName} />
    </ConfirmDialog>
  )
}

export function DeleteRole({ role, users, onEnd }: RoleDialogProps): VNode {
  const run = async (): Promise<void> => {
    await change((etcd) => etcd.roles.remove(role))
    go({ page: 'users' }, { replace: true })
  }
  return (
    <ConfirmDialog
      title={`${words.delete}: ${role}`}
      action={words.delete}
      isDestructive
      commands={deleteRoleCommands(commandTarget(), role)}
      run={run}
      onEnd={onEnd}
    >
      <p>{words.concerns(users)}</p>
    </ConfirmDialog>
  )
}

const accesses = ['read', 'write', 'readwrite'] as const satisfies Permission['access'][]

export function GrantPermission({ role, users, onEnd }: RoleDialogProps): VNode {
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
    <ConfirmDialog
      title={`${words.addPermission}: ${role}`}
      action={words.allow}
      commands={grantPermissionCommands(commandTarget(), role, permission)}
      run={run}
      onEnd={onEnd}
    >
      <label>
        {words.accessType}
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
    </ConfirmDialog>
  )
}

/** @param keys must match the granted range exactly */
export function RevokePermission({
  role,
  users,
  keys,
  onEnd,
}: RoleDialogProps & { readonly keys: Permission['keys'] }): VNode {
  return (
    <ConfirmDialog
      title={`${words.revoke}: ${keysLabel(keys)}`}
      action={words.revoke}
      commands={revokePermissionCommands(commandTarget(), role, keys)}
      run={() => change((etcd) => etcd.roles.revoke(role, keys))}
      onEnd={onEnd}
    >
      <p>{words.concerns(users)}</p>
    </ConfirmDialog>
  )
}
