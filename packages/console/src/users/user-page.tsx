import type { VNode } from 'preact'
import { AskButton } from '../parts/ask-button.tsx'
import { PlainText } from '../parts/plain-text.tsx'
import { ROOT } from '../rights/rights.ts'
import { addressOf } from '../route/route.ts'
import { words } from '../words/words.ts'
import { Reaches } from './reaches.tsx'
import { DeleteUser, GiveRole, NewPassword, TakeRole } from './user-questions.tsx'
import type { Users } from './users.ts'

/** A user, and what one can do with it. */
export function UserPage({ name, all }: { readonly name: string; readonly all: Users }): VNode {
  const user = all.users.find((user) => user.name === name)
  if (user === undefined) return <p>{words.failures.userNotFound}</p>
  const { roles, rights } = user
  // Nobody could look after the cluster otherwise.
  const isNeeded = all.isOn && name === ROOT
  return (
    <article class="panel member" aria-labelledby="user">
      <h1 id="user">
        <PlainText text={name} />
      </h1>
      <h2>{words.roles}</h2>
      {roles.length === 0 && <p>{words.needsRole}</p>}
      <ul class="people">
        {roles.map((role) => (
          <li key={role}>
            <span class="given">
              <a href={addressOf({ page: 'role', name: role })}>
                <PlainText text={role} />
              </a>
              {!(isNeeded && role === ROOT) && (
                <AskButton text={`${words.takeAway}: ${role}`} icon="close" isIconOnly>
                  {(onEnd) => <TakeRole user={name} role={role} onEnd={onEnd} />}
                </AskButton>
              )}
            </span>
          </li>
        ))}
      </ul>
      <div>
        <AskButton text={words.giveRole} icon="add">
          {(onEnd) => <GiveRole user={user} roles={all.roles} onEnd={onEnd} />}
        </AskButton>
      </div>
      <h2>{words.whatItMayDo}</h2>
      <Reaches rights={rights} />
      <div class="toolbar">
        <AskButton text={words.newPassword}>{(onEnd) => <NewPassword user={name} onEnd={onEnd} />}</AskButton>
        {!isNeeded && (
          <AskButton text={words.delete} icon="delete">
            {(onEnd) => <DeleteUser user={name} onEnd={onEnd} />}
          </AskButton>
        )}
      </div>
    </article>
  )
}
