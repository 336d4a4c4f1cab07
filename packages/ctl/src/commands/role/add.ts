import { etcdserverpb } from '@etcd-ts/api'
import type { Command, Invocation } from '../../cli/command.ts'
import { openSession } from '../../connection/session.ts'
import { displayDone } from '../../output/display.ts'
import { badArguments } from '../../process/exit.ts'

export const add: Command = {
  name: 'add',
  use: 'add <role name>',
  short: 'Creates a role',
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, io } = invocation
  const [name] = args
  if (name === undefined || args.length > 1)
    throw badArguments('role add command requires role name as its argument')
  const session = await openSession(invocation)
  const client = await session.connect()
  const response = await client.auth.roleAdd({ name }, session)
  displayDone(io, session.format, etcdserverpb.AuthRoleAddResponse, response, `Role ${name} created`)
}
