import { authpb, bytesOf, etcdserverpb } from '@etcd-ts/api'
import type { Command, Invocation } from '../../cli/command.ts'
import { openSession } from '../../connection/session.ts'
import { type Format, display, messageViews } from '../../output/display.ts'
import { fieldLine, headerFields } from '../../output/fields.ts'
import { badArguments } from '../../process/exit.ts'
import type { Io } from '../../process/io.ts'
import { permissionKeys } from './permission-range.ts'

const { PermissionType } = authpb
const typeNames = new Map(Object.entries(PermissionType).map(([name, type]) => [type, name]))

/** What the role `root` may do. Members of older releases do not list it. */
const EVERYTHING = authpb.Permission.create({ permType: PermissionType.READWRITE, rangeEnd: Buffer.of(0) })

export const get: Command = {
  name: 'get',
  use: 'get <role name>',
  short: 'Prints the permissions of a role',
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, io } = invocation
  const [role] = args
  if (role === undefined || args.length > 1)
    throw badArguments('role get command requires role name as its argument')
  const session = await openSession(invocation)
  const client = await session.connect()
  displayRole(io, session.format, role, await client.auth.roleGet({ role }, session))
}

/** Prints the permissions of `role`. @throws ExitError in the table format */
export function displayRole(
  io: Io,
  format: Format,
  role: string,
  response: etcdserverpb.AuthRoleGetResponse,
): void {
  display(io, format, {
    ...messageViews(etcdserverpb.AuthRoleGetResponse, response),
    simple: () =>
      bytesOf(roleLines(role, role === 'root' && response.perm.length === 0 ? [EVERYTHING] : response.perm)),
    fields: () => headerFields(response.header) + response.perm.map(permissionFields).join(''),
  })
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
