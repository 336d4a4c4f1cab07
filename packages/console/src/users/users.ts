import type { Etcd, Permission } from '@etcd-ts/client/web'
import { Polled } from '../parts/polled.ts'
import { type Access, accessWith } from '../access/access.ts'
import { request } from '../session/session.ts'

export interface User {
  readonly name: string
  readonly roles: readonly string[]
  readonly access: Access
}

export interface Role {
  readonly name: string
  readonly permissions: readonly Permission[]
}

export interface Users {
  readonly isOn: boolean
  readonly users: readonly User[]
  readonly roles: readonly Role[]
}

const PERIOD_MS = 5_000

/** All users and roles. Reading them requires the root role. */
export const users = new Polled(readUsers, PERIOD_MS)

/** Runs a request that changes users or roles, and then reloads them. @throws EtcdError */
export async function change(call: (etcd: Etcd) => Promise<void>): Promise<void> {
  await request(call)
  await users.refresh()
}

function readUsers(): Promise<Users> {
  return request(async (etcd, { core }) => {
    const [{ enabled: isOn }, userNames, roleNames] = await Promise.all([
      core.auth.authStatus({ timeoutMs: PERIOD_MS }),
      etcd.users.list(),
      etcd.roles.list(),
    ])
    const roles = await Promise.all(
      roleNames.map(async (name) => ({ name, permissions: await etcd.roles.permissions(name) })),
    )
    const permissionsOf = new Map(roles.map(({ name, permissions }) => [name, permissions]))
    const readUser = async (name: string): Promise<User> => {
      const roles = await etcd.users.roles(name)
      const permissions = roles.flatMap((role) => permissionsOf.get(role) ?? [])
      return { name, roles, access: accessWith(roles, permissions) }
    }
    return { isOn, roles, users: await Promise.all(userNames.map(readUser)) }
  })
}
