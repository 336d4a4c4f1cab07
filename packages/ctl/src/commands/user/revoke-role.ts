import { etcdserverpb } from '@etcd-ts/api'
import type { Command, Invocation } from '../../cli/command.ts'
import { openSession } from '../../connection/session.ts'
import { displayDone } from '../../output/display.ts'
import { badArguments } from '../../process/exit.ts'

export const revokeRole: Command = {
  name: 'revoke-role',
  use: 'revoke-role <user name> <role name>',
  short: 'Revokes a role from a user',
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, io } = invocation
  const [name, role] = args
  if (name === undefined || role === undefined || args.length > 2)
    throw badArguments('user revoke-role requires user name and role name as its argument')
  const session = await openSession(invocation)
  const client = await session.connect()
  const response = await client.auth.userRevokeRole({ name, role }, session)
  const line = `Role ${role} is revoked from user ${name}`
  displayDone(io, session.format, etcdserverpb.AuthUserRevokeRoleResponse, response, line)
}
