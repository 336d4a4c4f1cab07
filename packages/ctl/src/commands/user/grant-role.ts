import { etcdserverpb } from '@etcd-ts/api'
import type { Command, Invocation } from '../../cli/command.ts'
import { openSession } from '../../connection/session.ts'
import { displayDone } from '../../output/display.ts'
import { badArguments } from '../../process/exit.ts'

export const grantRole: Command = {
  name: 'grant-role',
  use: 'grant-role <user name> <role name>',
  short: 'Grants a role to a user',
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, io } = invocation
  const [user, role] = args
  if (user === undefined || role === undefined || args.length > 2)
    throw badArguments('user grant command requires user name and role name as its argument')
  const session = await openSession(invocation)
  const client = await session.connect()
  const response = await client.auth.userGrantRole({ user, role }, session)
  const line = `Role ${role} is granted to user ${user}`
  displayDone(io, session.format, etcdserverpb.AuthUserGrantRoleResponse, response, line)
}
