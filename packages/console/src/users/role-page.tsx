import type { VNode } from 'preact'
import { DialogButton } from '../parts/dialog-button.tsx'
import { PlainText } from '../parts/plain-text.tsx'
import { ROOT } from '../access/access.ts'
import { addressOf } from '../route/route.ts'
import { words } from '../words/words.ts'
import { keysLabel, Permissions } from './permissions.tsx'
import { GrantPermission, DeleteRole, RevokePermission } from './role-dialogs.tsx'
import type { Role, Users } from './users.ts'

export function RolePage({ name, all }: { readonly name: string; readonly all: Users }): VNode {
  const role = all.roles.find((role) => role.name === name)
  // The root role can be granted without having been created.
  if (role === undefined && name !== ROOT) return <p>{words.failures.roleNotFound}</p>
  const users = all.users.filter(({ roles }) => roles.includes(name)).map(({ name }) => name)
  return (
    <article class="panel member" aria-labelledby="role">
      <h1 id="role">
        <PlainText text={name} />
      </h1>
      <h2>{words.permissions}</h2>
      {role === undefined ? <p>{words.fullAccess}</p> : <GivenPermissions role={role} users={users} />}
      <h2>{words.users}</h2>
      {users.length === 0 && <p>{words.nobodyHasRole}</p>}
      <ul>
        {users.map((user) => (
          <li key={user}>
            <a href={addressOf({ page: 'user', name: user })}>
              <PlainText text={user} />
            </a>
          </li>
        ))}
      </ul>
      {name !== ROOT && (
        <div class="toolbar">
          <DialogButton text={words.delete} icon="delete">
            {(onEnd) => <DeleteRole role={name} users={users} onEnd={onEnd} />}
          </DialogButton>
        </div>
      )}
    </article>
  )
}

/** @param users the users that have the role */
function GivenPermissions({
  role,
  users,
}: {
  readonly role: Role
  readonly users: readonly string[]
}): VNode {
  const { name } = role
  return (
    <>
      <div>
        <Permissions
          role={role}
          action={({ keys }) => (
            <DialogButton text={`${words.revoke}: ${keysLabel(keys)}`} icon="close" isIconOnly>
              {(onEnd) => <RevokePermission role={name} keys={keys} users={users} onEnd={onEnd} />}
            </DialogButton>
          )}
        />
      </div>
      {name !== ROOT && (
        <div>
          <DialogButton text={words.addPermission} icon="add">
            {(onEnd) => <GrantPermission role={name} users={users} onEnd={onEnd} />}
          </DialogButton>
        </div>
      )}
    </>
  )
}
