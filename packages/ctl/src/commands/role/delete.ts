import { etcdserverpb } from '@etcd-ts/api'
import type { Command, Invocation } from '../../cli/command.ts'
import { openSession } from '../../connection/session.ts'
import { displayDone } from '../../output/display.ts'
import { badArguments } from '../../process/exit.ts'

export const deleteRole: Command = {
  name: 'delete',
  use: 'delete <role name>',
  short: 'Deletes a role and revokes it from its users',
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, io } = invocation
  const [role] = args
  if (role === undefined || args.length > 1)
    throw badArguments('role delete command requires role name as its argument')
  const session = await openSession(invocation)
  const client = await session.connect()
  const response = await client.auth.roleDelete({ role }, session)
  displayDone(io, session.format, etcdserverpb.AuthRoleDeleteResponse, response, `Role ${role} deleted`)
}
