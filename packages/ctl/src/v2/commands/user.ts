import { entriesOf } from '../../cli/command.ts'
import { authRequest, expectNoArguments, onlyArgument, openAuthClient } from '../calls.ts'
import type { Client } from '../client.ts'
import type { Command, Group, Invocation } from '../command.ts'
import { ExitCode, Failure } from '../failure.ts'
import type { FlagSpec } from '../flags.ts'
import { parseJson } from '../members.ts'

interface UserChange {
  readonly password?: string
  readonly grant?: readonly string[]
  readonly revoke?: readonly string[]
}

const add: Command = {
  name: 'add',
  usage: 'creates a user; prompts for the password unless it is given as NAME:PASSWORD',
  argsUsage: '<user>',
  checksArguments: true,
  async run(invocation) {
    const { client, name: given } = await openForUser(invocation)
    const colon = given.indexOf(':')
    const name = colon < 0 ? given : given.slice(0, colon)
    const password = colon < 0 ? await invocation.io.readSecret('New password: ') : given.slice(colon + 1)
    await putUser(client, invocation, name, { password })
    invocation.io.out(`User ${name} created\n`)
  },
}

const get: Command = {
  name: 'get',
  usage: "shows a user's roles",
  argsUsage: '<user>',
  checksArguments: true,
  async run(invocation) {
    const { client, name } = await openForUser(invocation)
    const response = await authRequest(client, invocation, { method: 'GET', path: userPath(name) })
    const { user = '', roles } = parseJson(response) as { user?: string; roles?: { role: string }[] | null }
    const names = (roles ?? []).map(({ role }) => role)
    // etcdctl prints one leading space per role.
    invocation.io.out(`User: ${user}\nRoles: ${' '.repeat(names.length)}${names.join(' ')}\n`)
  },
}

const list: Command = {
  name: 'list',
  usage: 'lists the users',
  argsUsage: '<user>',
  checksArguments: true,
  async run(invocation) {
    expectNoArguments(invocation)
    const client = await openAuthClient(invocation)
    const response = await authRequest(client, invocation, { method: 'GET', path: '/v2/auth/users' })
    const { users } = parseJson(response) as { users: { user: string }[] | null }
    invocation.io.out((users ?? []).map(({ user }) => `${user}\n`).join(''))
  },
}

const remove: Command = {
  name: 'remove',
  usage: 'removes a user',
  argsUsage: '<user>',
  checksArguments: true,
  async run(invocation) {
    const { client, name } = await openForUser(invocation)
    await authRequest(client, invocation, { method: 'DELETE', path: userPath(name) })
    invocation.io.out(`User ${name} removed\n`)
  },
}

const roleFlags: readonly FlagSpec[] = [
  { names: ['roles'], type: 'strings', usage: 'a role; can be repeated' },
]

const grant: Command = {
  name: 'grant',
  usage: 'grants roles to a user',
  argsUsage: '<user>',
  flags: roleFlags,
  run: (invocation) => changeRoles(invocation, 'grant'),
}

const revoke: Command = {
  name: 'revoke',
  usage: 'revokes roles from a user',
  argsUsage: '<user>',
  flags: roleFlags,
  run: (invocation) => changeRoles(invocation, 'revoke'),
}

async function changeRoles(invocation: Invocation, how: 'grant' | 'revoke'): Promise<void> {
  const roles = invocation.flags.texts('roles')
  if (roles.length === 0) throw new Failure(ExitCode.BadArguments, 'No roles specified; please use `--roles`')
  const { client, name } = await openForUser(invocation)
  await putUser(client, invocation, name, { [how]: roles })
  invocation.io.out(`User ${name} updated\n`)
}

const passwd: Command = {
  name: 'passwd',
  usage: "changes a user's password",
  argsUsage: '<user>',
  checksArguments: true,
  async run(invocation) {
    const { client, name } = await openForUser(invocation)
    const password = await invocation.io.readSecret('New password: ')
    const { isNew } = await putUser(client, invocation, name, { password })
    if (isNew) {
      // The request created the user instead of updating it. etcdctl reports that with an empty line.
      invocation.io.err('\n')
      throw new Failure(ExitCode.BadArguments, '')
    }
    invocation.io.out('Password updated\n')
  },
}

/** Returns a client and the user name argument. @throws Failure unless there is exactly one argument */
async function openForUser(invocation: Invocation): Promise<{ client: Client; name: string }> {
  const name = onlyArgument(invocation, 'Please provide a username')
  return { client: await openAuthClient(invocation), name }
}

function userPath(name: string): string {
  return `/v2/auth/users/${name}`
}

/** Creates or updates a user. @throws Error with the server's message */
async function putUser(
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

export const user: Group = {
  name: 'user',
  usage: 'manages users',
  commands: entriesOf(add, get, list, remove, grant, revoke, passwd),
}
