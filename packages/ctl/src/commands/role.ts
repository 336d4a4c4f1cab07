import { authpb, bytesOf, etcdserverpb, quote } from '@etcd-ts/api'
import { type Command, entriesOf } from '../cli/command.ts'
import { clientCommand, noArguments, oneArgument } from '../connection/client-command.ts'
import { doneViews, messageViews, type Views } from '../output/display.ts'
import { fieldLine, headerFields } from '../output/fields.ts'
import type { Style } from '../output/style.ts'
import { badArguments } from '../process/exit.ts'
import { permissionKeys, permissionRange, rangeFlags, rangeText } from './permission-range.ts'

const { PermissionType } = authpb
const types: ReadonlyMap<string, authpb.PermissionType> = new Map(Object.entries(authpb.PermissionType))
const typeNames = new Map(Object.entries(PermissionType).map(([name, type]) => [type, name]))
/** What the role `root` may do. Older releases of etcd do not list it. */
const EVERYTHING = authpb.Permission.create({ permType: PermissionType.READWRITE, rangeEnd: Buffer.of(0) })

const add = clientCommand({
  name: 'add',
  use: 'add <role name>',
  argumentsMax: 'checked',
  short: 'Creates a role',
  parse: oneArgument('role add command requires role name as its argument'),
  async call({ client, session }, name) {
    const response = await client.auth.roleAdd({ name }, session)
    return doneViews(etcdserverpb.AuthRoleAddResponse, response, session.style, `Role ${name} created`)
  },
})

const deleteRole = clientCommand({
  name: 'delete',
  use: 'delete <role name>',
  argumentsMax: 'checked',
  short: 'Deletes a role and revokes it from its users',
  parse: oneArgument('role delete command requires role name as its argument'),
  async call({ client, session }, role) {
    const response = await client.auth.roleDelete({ role }, session)
    return doneViews(etcdserverpb.AuthRoleDeleteResponse, response, session.style, `Role ${role} deleted`)
  },
})

const get = clientCommand({
  name: 'get',
  use: 'get <role name>',
  argumentsMax: 'checked',
  short: 'Prints the permissions of a role',
  parse: oneArgument('role get command requires role name as its argument'),
  async call({ client, session }, role) {
    return roleViews(role, await client.auth.roleGet({ role }, session), session.style)
  },
})

/** The permissions of `role`. */
export function roleViews(role: string, response: etcdserverpb.AuthRoleGetResponse, style: Style): Views {
  return {
    ...messageViews(etcdserverpb.AuthRoleGetResponse, response),
    simple: () =>
      bytesOf(roleLines(role, role === 'root' && response.perm.length === 0 ? [EVERYTHING] : response.perm)),
    fields: () => headerFields(response.header, style) + response.perm.map(permissionFields).join(''),
  }
}

function roleLines(role: string, permissions: readonly authpb.Permission[]): string {
  const linesWithout = (other: authpb.PermissionType): string =>
    permissions
      .filter(({ permType }) => permType !== other)
      .map((permission) => `\t${permissionKeys(permission)}\n`)
      .join('')
  const readable = linesWithout(PermissionType.WRITE)
  const writable = linesWithout(PermissionType.READ)
  return `Role ${role}\nKV Read:\n${readable}KV Write:\n${writable}`
}

function permissionFields({ permType, key, rangeEnd }: authpb.Permission): string {
  // etcdctl prints two spaces here.
  const type = `"PermType" :  ${typeNames.get(permType) ?? permType}\n`
  return type + fieldLine('Key', key) + fieldLine('RangeEnd', rangeEnd)
}

const list = clientCommand({
  name: 'list',
  use: 'list',
  argumentsMax: 'checked',
  short: 'Lists the roles',
  parse: noArguments('role list command requires no arguments'),
  async call({ client, session }) {
    const response = await client.auth.roleList(session)
    const { header, roles } = response
    return {
      ...messageViews(etcdserverpb.AuthRoleListResponse, response),
      simple: () => roles.map((role) => `${role}\n`).join(''),
      fields: () =>
        `${headerFields(header, session.style)}"Roles" :${roles.map((role) => ` ${quote(role)}`).join('')}\n`,
    }
  },
})

const grantPermission = clientCommand({
  name: 'grant-permission',
  use: 'grant-permission [options] <role name> <permission type> <key> [endkey]',
  argumentsMax: 4,
  rangeEndAt: 3,
  short: 'Grants a role permission on a key or a range of keys',
  notes: 'The permission type is read, write or readwrite.',
  flags: rangeFlags,
  parse({ args, flags }) {
    const [name, type, key, end] = args
    if (name === undefined || type === undefined || key === undefined) {
      throw badArguments(
        'role grant command requires role name, permission type, and key [endkey] as its argument',
      )
    }
    const permType = types.get(type.toUpperCase())
    if (permType === undefined) throw badArguments(`invalid permission type: ${type}`)
    return { name, perm: { permType, ...permissionRange(flags, key, end) } }
  },
  async call({ client, session }, request) {
    const response = await client.auth.roleGrantPermission(request, session)
    return doneViews(
      etcdserverpb.AuthRoleGrantPermissionResponse,
      response,
      session.style,
      `Role ${request.name} updated`,
    )
  },
})

const revokePermission = clientCommand({
  name: 'revoke-permission',
  use: 'revoke-permission <role name> <key> [endkey]',
  argumentsMax: 3,
  rangeEndAt: 2,
  short: "Revokes a role's permission on a key or a range of keys",
  notes: 'The key or range must match the granted one exactly.',
  flags: rangeFlags,
  parse({ args, flags }) {
    const [role, key, end] = args
    if (role === undefined || key === undefined) {
      throw badArguments('role revoke-permission command requires role name and key [endkey] as its argument')
    }
    return { role, key, range: permissionRange(flags, key, end) }
  },
  async call({ client, session }, { role, key, range }) {
    const response = await client.auth.roleRevokePermission({ role, ...range }, session)
    const keys = range.rangeEnd.length === 0 ? `key ${key}` : `range ${rangeText(key, range.rangeEnd)}`
    const line = `Permission of ${keys} is revoked from role ${role}`
    return doneViews(etcdserverpb.AuthRoleRevokePermissionResponse, response, session.style, line)
  },
})

export const role: Command = {
  name: 'role',
  use: 'role <subcommand>',
  short: 'Manages roles and their permissions',
  commands: entriesOf(add, deleteRole, get, list, grantPermission, revokePermission),
}
