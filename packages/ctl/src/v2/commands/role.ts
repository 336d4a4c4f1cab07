import { posix } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { entriesOf } from '../../cli/command.ts'
import { authRequest, expectNoArguments, onlyArgument, openAuthClient, unexpectedStatus } from '../calls.ts'
import type { Client } from '../client.ts'
import type { Command, Group, Invocation } from '../command.ts'
import { totalTimeout } from '../deadline.ts'
import { ExitCode, Failure } from '../failure.ts'
import type { FlagSpec } from '../flags.ts'
import { parseJson } from '../members.ts'

interface Permissions {
  readonly kv: { readonly read: readonly string[] | null; readonly write: readonly string[] | null }
}

interface Role {
  readonly role: string
  readonly permissions: Permissions
}

const NONE: Permissions = { kv: { read: null, write: null } }

const add: Command = {
  name: 'add',
  usage: 'creates a role without permissions',
  argsUsage: '<role>',
  checksArguments: true,
  async run(invocation) {
    const { client, name } = await openForRole(invocation)
    // A read error can be ignored: the write below reports the same problem.
    const existing = await readRole(client, invocation, name).catch(() => undefined)
    if (existing !== undefined) throw new Failure(ExitCode.BadArguments, `Role ${name} already exists`)
    await putRole(client, invocation, name, {})
    invocation.io.out(`Role ${name} created\n`)
  },
}

const get: Command = {
  name: 'get',
  usage: 'shows the permissions of a role',
  argsUsage: '<role>',
  checksArguments: true,
  async run(invocation) {
    const { client, name } = await openForRole(invocation)
    const { role, permissions } = await readRole(client, invocation, name)
    const { read, write } = permissions.kv
    const linesOf = (paths: readonly string[] | null): string =>
      (paths ?? []).map((path) => `\t${path}\n`).join('')
    invocation.io.out(`Role: ${role}\nKV Read:\n${linesOf(read)}KV Write:\n${linesOf(write)}`)
  },
}

const list: Command = {
  name: 'list',
  usage: 'lists the roles',
  argsUsage: ' ',
  checksArguments: true,
  async run(invocation) {
    expectNoArguments(invocation)
    const client = await openAuthClient(invocation)
    const response = await client.do(
      { method: 'GET', path: '/v2/auth/roles' },
      totalTimeout(invocation.globals),
    )
    // This is the only auth request for which etcdctl ignores the server's error message.
    if (response.status !== 200) throw new Error(unexpectedStatus(response))
    const { roles } = parseJson(response) as { roles: Role[] | null }
    invocation.io.out((roles ?? []).map(({ role }) => `${role}\n`).join(''))
  },
}

const remove: Command = {
  name: 'remove',
  usage: 'removes a role',
  argsUsage: '<role>',
  checksArguments: true,
  async run(invocation) {
    const { client, name } = await openForRole(invocation)
    await authRequest(client, invocation, { method: 'DELETE', path: rolePath(name) })
    invocation.io.out(`Role ${name} removed\n`)
  },
}

const permissionFlags: readonly FlagSpec[] = [
  { names: ['path'], type: 'string', usage: 'a key, or a prefix followed by *' },
  { names: ['read'], type: 'bool', usage: 'permission to read' },
  { names: ['write'], type: 'bool', usage: 'permission to write' },
  { names: ['readwrite', 'rw'], type: 'bool', usage: 'permission to read and write' },
]

const grant: Command = {
  name: 'grant',
  usage: 'grants a role permission to read or write',
  argsUsage: '<role>',
  flags: permissionFlags,
  run: (invocation) => changePermissions(invocation, 'grant'),
}

const revoke: Command = {
  name: 'revoke',
  usage: "revokes a role's permission to read or write",
  argsUsage: '<role>',
  flags: permissionFlags,
  run: (invocation) => changePermissions(invocation, 'revoke'),
}

async function changePermissions(invocation: Invocation, how: 'grant' | 'revoke'): Promise<void> {
  const permissions = permissionsOf(invocation)
  const { client, name } = await openForRole(invocation)
  const before = await readRole(client, invocation, name)
  await putRole(client, invocation, name, { [how]: permissions })
  const after = await readRole(client, invocation, name)
  if (isDeepStrictEqual(after, before)) {
    const text = `Role not changed; already ${how === 'grant' ? 'granted' : 'revoked'}`
    throw new Failure(ExitCode.BadArguments, text)
  }
  invocation.io.out(`Role ${name} updated\n`)
}

/** Builds the permission from the flags. @throws Failure unless they give one canonical path and one access type */
function permissionsOf({ flags }: Invocation): Permissions {
  const path = flags.text('path')
  if (path === '') throw new Failure(ExitCode.BadArguments, 'No path specified; please use `--path`')
  const canonical = canonicalPath(path)
  if (canonical !== path) {
    throw new Failure(ExitCode.BadArguments, `Not canonical path; please use \`--path=${canonical}\``)
  }
  const ways = ['read', 'write', 'readwrite'].filter((way) => flags.bool(way))
  const [way] = ways
  if (way === undefined || ways.length > 1) {
    const text = 'Please specify exactly one of --read, --write or --readwrite'
    throw new Failure(ExitCode.BadArguments, text)
  }
  return { kv: { read: way === 'write' ? null : [path], write: way === 'read' ? null : [path] } }
}

/** Adds a leading slash and removes empty, `.` and `..` segments. A trailing slash is kept. */
function canonicalPath(path: string): string {
  const clean = posix.normalize(path.startsWith('/') ? path : `/${path}`)
  return path.endsWith('/') || clean === '/' ? clean : clean.replace(/\/$/, '')
}

/** Returns a client and the role name argument. @throws Failure unless there is exactly one argument */
async function openForRole(invocation: Invocation): Promise<{ client: Client; name: string }> {
  const name = onlyArgument(invocation, 'Please provide a role name')
  return { client: await openAuthClient(invocation), name }
}

function rolePath(name: string): string {
  return `/v2/auth/roles/${name}`
}

/** Creates a role or updates its permissions. @throws Error with the server's message */
async function putRole(
  client: Client,
  invocation: Invocation,
  name: string,
  change: { readonly grant?: Permissions; readonly revoke?: Permissions },
): Promise<void> {
  const json = { role: name, permissions: NONE, ...change }
  await authRequest(client, invocation, { method: 'PUT', path: rolePath(name), json })
}

/** @throws Error with the server's message, also when there is no such role */
async function readRole(client: Client, invocation: Invocation, name: string): Promise<Role> {
  const response = await authRequest(client, invocation, { method: 'GET', path: rolePath(name) })
  // For an empty name, the server returns the list of roles, which has neither field.
  const { role = '', permissions = NONE } = parseJson(response) as Partial<Role>
  return { role, permissions }
}

export const role: Group = {
  name: 'role',
  usage: 'manages roles',
  commands: entriesOf(add, get, list, remove, grant, revoke),
}
