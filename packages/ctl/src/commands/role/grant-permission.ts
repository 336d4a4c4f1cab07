import { authpb, etcdserverpb } from '@etcd-ts/api'
import type { Command, Invocation } from '../../cli/command.ts'
import { openSession } from '../../connection/session.ts'
import { displayDone } from '../../output/display.ts'
import { badArguments } from '../../process/exit.ts'
import { permissionRange, rangeFlags } from './permission-range.ts'

const types: ReadonlyMap<string, authpb.PermissionType> = new Map(Object.entries(authpb.PermissionType))

export const grantPermission: Command = {
  name: 'grant-permission',
  use: 'grant-permission [options] <role name> <permission type> <key> [endkey]',
  short: 'Grants a role permission on a key or a range of keys',
  notes: 'The permission type is read, write or readwrite.',
  flags: rangeFlags,
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, flags, io } = invocation
  const [name, type, key, end] = args
  if (name === undefined || type === undefined || key === undefined) {
    throw badArguments(
      'role grant command requires role name, permission type, and key [endkey] as its argument',
    )
  }
  const permType = types.get(type.toUpperCase())
  if (permType === undefined) throw badArguments(`invalid permission type: ${type}`)
  const perm = { permType, ...permissionRange(flags, key, end) }
  const session = await openSession(invocation)
  const client = await session.connect()
  const response = await client.auth.roleGrantPermission({ name, perm }, session)
  const codec = etcdserverpb.AuthRoleGrantPermissionResponse
  displayDone(io, session.format, codec, response, `Role ${name} updated`)
}
