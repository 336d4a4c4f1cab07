import type { VNode } from 'preact'
import { AskButton } from '../parts/ask-button.tsx'
import { PlainText } from '../parts/plain-text.tsx'
import { ROOT } from '../rights/rights.ts'
import { addressOf } from '../route/route.ts'
import { words } from '../words/words.ts'
import { keysLabel } from './keys-text.tsx'
import { Permissions } from './permissions.tsx'
import { Allow, DeleteRole, Disallow } from './role-questions.tsx'
import type { Role, Users } from './users.ts'

/** A role, what it allows, and who has it. */
export function RolePage({ name, all }: { readonly name: string; readonly all: Users }): VNode {
  const role = all.roles.find((role) => role.name === name)
  // The role `root` need not exist for users to have it.
  if (role === undefined && name !== ROOT) return <p>{words.failures.roleNotFound}</p>
  const users = all.users.filter(({ roles }) => roles.includes(name)).map(({ name }) => name)
  return (
    <article class="panel member" aria-labelledby="role">
      <h1 id="role">
        <PlainText text={name} />
      </h1>
      <h2>{words.whatItAllows}</h2>
      {role === undefined ? <p>{words.mayAll}</p> : <GivenPermissions role={role} users={users} />}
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
          <AskButton text={words.delete} icon="delete">
            {(onEnd) => <DeleteRole role={name} users={users} onEnd={onEnd} />}
          </AskButton>
        </div>
      )}
    </article>
  )
}

/** @param users who have the role */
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
            <AskButton text={`${words.takeAway}: ${keysLabel(keys)}`} icon="close" isIconOnly>
              {(onEnd) => <Disallow role={name} keys={keys} users={users} onEnd={onEnd} />}
            </AskButton>
          )}
        />
      </div>
      {name !== ROOT && (
        <div>
          <AskButton text={words.allowMore} icon="add">
            {(onEnd) => <Allow role={name} users={users} onEnd={onEnd} />}
          </AskButton>
        </div>
      )}
    </>
  )
}
