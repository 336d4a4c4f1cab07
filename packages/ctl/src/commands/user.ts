import { etcdserverpb } from '@etcd-ts/api'
import { allowingRoles, type AuthClient } from '@etcd-ts/client'
import { printable } from '@etcd-ts/platform/terminal'
import { type Command, entriesOf, type Invocation } from '../cli/command.ts'
import type { FlagSpec } from '../cli/flags.ts'
import { clientCommand, noArguments, oneArgument, onlyArgument } from '../connection/client-command.ts'
import type { Session } from '../connection/session.ts'
import { display, doneViews, messageViews } from '../output/display.ts'
import { fieldLine } from '../output/fields.ts'
import { badArguments, ExitCode, ExitError } from '../process/exit.ts'
import { type PermissionRange, permissionRange, rangeFlags } from './permission-range.ts'
import { roleViews } from './role.ts'

/** The superuser role. It can be granted without having been created. */
const ROOT = 'root'

const interactiveFlag: FlagSpec = {
  name: 'interactive',
  type: 'bool',
  default: 'true',
  usage: 'prompt for the password, twice; false: read it from standard input, once',
}

/** Reads from a prompt or from standard input, depending on `--interactive`. @throws ExitError */
async function readNewPassword({ flags, io }: Invocation, user: string): Promise<string> {
  // Trimmed, like a password typed at a prompt.
  if (!flags.bool('interactive')) return ((await io.readLine()) ?? '').trim()
  const password = await io.readSecret(`Password of ${user}: `)
  if (password === '') throw badArguments('empty password')
  const repeated = await io.readSecret(`Type password of ${user} again for confirmation: `)
  if (repeated !== password) throw badArguments('given passwords are different')
  return password
}

const add = clientCommand({
  name: 'add',
  use: 'add <user name or user:password> [options]',
  argumentsMax: 'checked',
  short: 'Creates a user',
  notes: 'Prompts for the password unless it is given as an argument or a flag.',
  flags: [
    interactiveFlag,
    { name: 'new-user-password', type: 'string', usage: 'password of the new user' },
    {
      name: 'no-password',
      type: 'bool',
      usage: 'create a user that can authenticate only with a client certificate (by common name)',
    },
  ],
  parse: newUser,
  async call({ client, session }, request) {
    const response = await client.auth.userAdd(request, session)
    return doneViews(
      etcdserverpb.AuthUserAddResponse,
      response,
      session.style,
      `User ${request.name} created`,
    )
  },
})

async function newUser(
  invocation: Invocation,
): Promise<etcdserverpb.AuthUserAddRequestInit & { readonly name: string }> {
  const { args, flags } = invocation
  const argument = onlyArgument(args, 'user add command requires user name as its argument')
  const options = { noPassword: flags.bool('no-password') }
  const given = flags.text('new-user-password')
  if (options.noPassword && given !== '')
    throw badArguments('--no-password and --new-user-password are mutually exclusive')
  if (options.noPassword) return { name: argument, options }
  if (given !== '') return { name: argument, password: given, options }
  const colon = argument.indexOf(':')
  if (colon === 0) throw badArguments('empty user name is not allowed')
  if (colon > 0) return { name: argument.slice(0, colon), password: argument.slice(colon + 1), options }
  return { name: argument, password: await readNewPassword(invocation, argument), options }
}

const can = clientCommand({
  name: 'can',
  use: 'can [options] <user name> <read or write> <key> [endkey]',
  argumentsMax: 'checked',
  rangeEndAt: 3,
  short: 'Checks whether a user has permission to read or write keys',
  notes: 'Prints "yes" and the roles that grant the permission, or prints "no" and exits with code 1.',
  flags: rangeFlags,
  parse({ args, flags }) {
    const [name, access, key, end] = args
    if (name === undefined || key === undefined || args.length > 4)
      throw badArguments(
        'user can command requires user name, read or write, and key [endkey] as its argument',
      )
    if (access !== 'read' && access !== 'write') throw badArguments(`invalid access: ${access}`)
    return { name, access, keys: permissionRange(flags, key, end) } as const
  },
  async call({ client, session, io }, { name, access, keys }) {
    const roles = await rolesAllowing(client.auth, session, name, access, keys)
    const allowed = roles !== undefined
    display(io, session.format, {
      simple: () => (allowed ? `yes: ${printable(roles.join(' '))}\n` : 'no\n'),
      json: () => `${printable(JSON.stringify({ allowed, roles: roles ?? [] }))}\n`,
      fields: () =>
        fieldLine('Allowed', allowed) + (roles ?? []).map((role) => fieldLine('Role', role)).join(''),
    })
    if (!allowed) throw new ExitError(ExitCode.Error, '')
  },
})

async function rolesAllowing(
  auth: AuthClient,
  session: Session,
  name: string,
  access: 'read' | 'write',
  keys: PermissionRange,
): Promise<readonly string[] | undefined> {
  const { roles } = await auth.userGet({ name }, session)
  if (roles.includes(ROOT)) return [ROOT]
  const granted = roles.map(async (role) => ({
    role,
    permissions: (await auth.roleGet({ role }, session)).perm,
  }))
  return allowingRoles(await Promise.all(granted), access, keys)
}

const deleteUser = clientCommand({
  name: 'delete',
  use: 'delete <user name>',
  argumentsMax: 'checked',
  short: 'Deletes a user',
  parse: oneArgument('user delete command requires user name as its argument'),
  async call({ client, session }, name) {
    const response = await client.auth.userDelete({ name }, session)
    return doneViews(etcdserverpb.AuthUserDeleteResponse, response, session.style, `User ${name} deleted`)
  },
})

const get = clientCommand({
  name: 'get',
  use: 'get <user name> [options]',
  argumentsMax: 'checked',
  short: 'Prints the roles of a user',
  flags: [{ name: 'detail', type: 'bool', usage: 'also print the permissions of the roles' }],
  parse: oneArgument('user get command requires user name as its argument'),
  async call({ client, session, flags, io }, name) {
    const response = await client.auth.userGet({ name }, session)
    if (!flags.bool('detail')) {
      display(io, session.format, {
        ...messageViews(etcdserverpb.AuthUserGetResponse, response),
        simple: () => `User: ${name}\nRoles:${response.roles.map((role) => ` ${role}`).join('')}\n`,
      })
      return
    }
    io.out(`User: ${name}\n`)
    for (const role of response.roles) {
      io.out('\n')
      display(
        io,
        session.format,
        roleViews(role, await client.auth.roleGet({ role }, session), session.style),
      )
    }
  },
})

const list = clientCommand({
  name: 'list',
  use: 'list',
  argumentsMax: 'checked',
  short: 'Lists the users',
  parse: noArguments('user list command requires no arguments'),
  async call({ client, session }) {
    const response = await client.auth.userList(session)
    return {
      ...messageViews(etcdserverpb.AuthUserListResponse, response),
      simple: () => response.users.map((name) => `${name}\n`).join(''),
    }
  },
})

const passwd = clientCommand({
  name: 'passwd',
  use: 'passwd <user name> [options]',
  argumentsMax: 'checked',
  short: "Changes a user's password",
  flags: [interactiveFlag],
  async parse(invocation) {
    const name = onlyArgument(invocation.args, 'user passwd command requires user name as its argument')
    return { name, password: await readNewPassword(invocation, name) }
  },
  async call({ client, session }, request) {
    const response = await client.auth.userChangePassword(request, session)
    return doneViews(etcdserverpb.AuthUserChangePasswordResponse, response, session.style, 'Password updated')
  },
})

function userAndRole(args: readonly string[], message: string): { user: string; role: string } {
  const [name, role] = args
  if (name === undefined || role === undefined || args.length > 2) throw badArguments(message)
  return { user: name, role }
}

const grantRole = clientCommand({
  name: 'grant-role',
  use: 'grant-role <user name> <role name>',
  argumentsMax: 'checked',
  short: 'Gives a user the permissions of a role',
  parse: ({ args }) =>
    userAndRole(args, 'user grant command requires user name and role name as its argument'),
  async call({ client, session }, { user, role }) {
    const response = await client.auth.userGrantRole({ user, role }, session)
    const line = `Role ${role} is granted to user ${user}`
    return doneViews(etcdserverpb.AuthUserGrantRoleResponse, response, session.style, line)
  },
})

const revokeRole = clientCommand({
  name: 'revoke-role',
  use: 'revoke-role <user name> <role name>',
  argumentsMax: 'checked',
  short: "Takes one of a user's roles away",
  parse: ({ args }) => userAndRole(args, 'user revoke-role requires user name and role name as its argument'),
  async call({ client, session }, { user: name, role }) {
    const response = await client.auth.userRevokeRole({ name, role }, session)
    const line = `Role ${role} is revoked from user ${name}`
    return doneViews(etcdserverpb.AuthUserRevokeRoleResponse, response, session.style, line)
  },
})

export const user: Command = {
  name: 'user',
  use: 'user <subcommand>',
  short: 'Manages users',
  commands: entriesOf(add, can, deleteUser, get, list, passwd, grantRole, revokeRole),
}
