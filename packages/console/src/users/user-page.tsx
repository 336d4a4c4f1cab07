import type { VNode } from 'preact'
import { DialogButton } from '../parts/dialog-button.tsx'
import { PlainText } from '../parts/plain-text.tsx'
import { ROOT } from '../access/access.ts'
import { addressOf } from '../route/route.ts'
import { words } from '../words/words.ts'
import { AccessSummary } from './permissions.tsx'
import { DeleteUser, GrantRole, NewPassword, RevokeRole } from './user-dialogs.tsx'
import type { Users } from './users.ts'

export function UserPage({ name, all }: { readonly name: string; readonly all: Users }): VNode {
  const user = all.users.find((user) => user.name === name)
  if (user === undefined) return <p>{words.failures.userNotFound}</p>
  const { roles, access } = user
  // While authentication is enabled, the root user and its role cannot be removed.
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
                <DialogButton text={`${words.revoke}: ${role}`} icon="close" isIconOnly>
                  {(onEnd) => <RevokeRole user={name} role={role} onEnd={onEnd} />}
                </DialogButton>
              )}
            </span>
          </li>
        ))}
      </ul>
      <div>
        <DialogButton text={words.grantRole} icon="add">
          {(onEnd) => <GrantRole user={user} roles={all.roles} onEnd={onEnd} />}
        </DialogButton>
      </div>
      <h2>{words.effectivePermissions}</h2>
      <AccessSummary access={access} />
      <div class="toolbar">
        <DialogButton text={words.newPassword}>
          {(onEnd) => <NewPassword user={name} onEnd={onEnd} />}
        </DialogButton>
        {!isNeeded && (
          <DialogButton text={words.delete} icon="delete">
            {(onEnd) => <DeleteUser user={name} onEnd={onEnd} />}
          </DialogButton>
        )}
      </div>
    </article>
  )
}
