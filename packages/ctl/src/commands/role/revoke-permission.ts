import { etcdserverpb } from '@etcd-ts/api'
import type { Command, Invocation } from '../../cli/command.ts'
import { openSession } from '../../connection/session.ts'
import { displayDone } from '../../output/display.ts'
import { badArguments } from '../../process/exit.ts'
import { permissionRange, rangeFlags, rangeText } from './permission-range.ts'

export const revokePermission: Command = {
  name: 'revoke-permission',
  use: 'revoke-permission <role name> <key> [endkey]',
  short: "Revokes a role's permission on a key or a range of keys",
  notes: 'The key or range must match the granted one exactly.',
  flags: rangeFlags,
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, flags, io } = invocation
  const [role, key, end] = args
  if (role === undefined || key === undefined) {
    throw badArguments('role revoke-permission command requires role name and key [endkey] as its argument')
  }
  const range = permissionRange(flags, key, end)
  const session = await openSession(invocation)
  const client = await session.connect()
  const response = await client.auth.roleRevokePermission({ role, ...range }, session)
  const keys = range.rangeEnd.length === 0 ? `key ${key}` : `range ${rangeText(key, range.rangeEnd)}`
  const line = `Permission of ${keys} is revoked from role ${role}`
  displayDone(io, session.format, etcdserverpb.AuthRoleRevokePermissionResponse, response, line)
}
