import { authRequest, onlyArgument, openAuthClient } from './calls.ts'
import type { Client } from './client.ts'
import type { Invocation } from './command.ts'
import { parseJson } from './members.ts'

export interface UserChange {
  readonly password?: string
  readonly grant?: readonly string[]
  readonly revoke?: readonly string[]
}

export interface Permissions {
  readonly kv: { readonly read: readonly string[] | null; readonly write: readonly string[] | null }
}

export interface Role {
  readonly role: string
  readonly permissions: Permissions
}

const NONE: Permissions = { kv: { read: null, write: null } }

/** Returns a client and the user name argument. @throws Failure unless there is exactly one argument */
export async function openForUser(invocation: Invocation): Promise<{ client: Client; name: string }> {
  const name = onlyArgument(invocation, 'Please provide a username')
  return { client: await openAuthClient(invocation), name }
}

/** Returns a client and the role name argument. @throws Failure unless there is exactly one argument */
export async function openForRole(invocation: Invocation): Promise<{ client: Client; name: string }> {
  const name = onlyArgument(invocation, 'Please provide a role name')
  return { client: await openAuthClient(invocation), name }
}

export function userPath(name: string): string {
  return `/v2/auth/users/${name}`
}

export function rolePath(name: string): string {
  return `/v2/auth/roles/${name}`
}

/** Creates or updates a user. @throws Error with the server's message */
export async function putUser(
  client: Client,
  invocation: Invocation,
  name: string,
  change: UserChange,
): Promise<{ readonly isNew: boolean }> {
  const { password, ...rest } = change
  const json = {
    user: name,
    ...(password !== undefined && password !== '' && { password }),
    roles: null,
    ...rest,
  }
  const { status } = await authRequest(client, invocation, { method: 'PUT', path: userPath(name), json })
  return { isNew: status === 201 }
}

/** Creates a role or updates its permissions. @throws Error with the server's message */
export async function putRole(
  client: Client,
  invocation: Invocation,
  name: string,
  change: { readonly grant?: Permissions; readonly revoke?: Permissions },
): Promise<void> {
  const json = { role: name, permissions: NONE, ...change }
  await authRequest(client, invocation, { method: 'PUT', path: rolePath(name), json })
}

/** @throws Error with the server's message, also when there is no such role */
export async function readRole(client: Client, invocation: Invocation, name: string): Promise<Role> {
  const response = await authRequest(client, invocation, { method: 'GET', path: rolePath(name) })
  // For an empty name, the server returns the list of roles, which has neither field.
  const { role = '', permissions = NONE } = parseJson(response) as Partial<Role>
  return { role, permissions }
}
