import { useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { addRoleCommands, addUserCommands } from '../commands/auth-commands.ts'
import { AskButton } from '../parts/ask-button.tsx'
import { Lesson } from '../parts/lesson.tsx'
import { PlainText } from '../parts/plain-text.tsx'
import { covers } from '../rights/rights.ts'
import { addressOf } from '../route/route.ts'
import { commandTarget } from '../session/command-target.ts'
import { words } from '../words/words.ts'
import { Authentication } from './authentication.tsx'
import { Permissions } from './permissions.tsx'
import { Reaches } from './reaches.tsx'
import { NewRole } from './role-questions.tsx'
import { NewUser } from './user-questions.tsx'
import type { Role, User, Users } from './users.ts'

/** Users and roles, and what each of them may do. */
export function UsersPage({ all }: { readonly all: Users }): VNode {
  const { users, roles } = all
  const [key, setKey] = useState('')
  return (
    <>
      <h1 class="unseen">{words.users}</h1>
      <Authentication all={all} />
      <div class="columns">
        <section class="panel" aria-labelledby="users">
          <h2 id="users">{words.users}</h2>
          {users.length === 0 && (
            <Lesson
              text={words.whatUsersAre}
              commands={[addUserCommands(commandTarget(), 'ada', true).etcdctl]}
            />
          )}
          {users.length > 0 && (
            <label>
              {words.whoMay}
              <input
                class="code-input"
                type="search"
                value={key}
                placeholder="/config/color"
                spellcheck={false}
                onInput={({ currentTarget }) => setKey(currentTarget.value)}
              />
            </label>
          )}
          <ul class="people">
            {users.map((user) => (
              <UserView key={user.name} user={user} asked={key} />
            ))}
          </ul>
          <div>
            <AskButton text={words.newUser} icon="add">
              {(onEnd) => <NewUser onEnd={onEnd} />}
            </AskButton>
          </div>
        </section>
        <section class="panel" aria-labelledby="roles">
          <h2 id="roles">{words.roles}</h2>
          {roles.length === 0 && (
            <Lesson text={words.whatRolesAre} commands={[addRoleCommands(commandTarget(), 'app').etcdctl]} />
          )}
          <ul class="people">
            {roles.map((role) => (
              <RoleView key={role.name} role={role} />
            ))}
          </ul>
          <div>
            <AskButton text={words.newRole} icon="add">
              {(onEnd) => <NewRole onEnd={onEnd} />}
            </AskButton>
          </div>
        </section>
      </div>
    </>
  )
}

/** @param asked a key: whether the user may read and write it is all that is said then */
function UserView({ user, asked }: { readonly user: User; readonly asked: string }): VNode {
  const { name, roles, rights } = user
  const mayRead = covers(rights.read, asked)
  const mayWrite = covers(rights.write, asked)
  return (
    <li>
      <span class="person">
        <a href={addressOf({ page: 'user', name })}>
          <PlainText text={name} />
        </a>
        <span class="aside">{roles.join(', ') || words.noRole}</span>
      </span>
      {asked === '' ? (
        roles.length > 0 && <Reaches rights={rights} />
      ) : (
        <span class={mayRead || mayWrite ? 'may' : 'may-not'}>{words.mayDo(mayRead, mayWrite)}</span>
      )}
    </li>
  )
}

function RoleView({ role }: { readonly role: Role }): VNode {
  const { name } = role
  return (
    <li>
      <span class="person">
        <a href={addressOf({ page: 'role', name })}>
          <PlainText text={name} />
        </a>
      </span>
      <Permissions role={role} />
    </li>
  )
}
