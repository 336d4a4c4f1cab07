import { etcdserverpb } from '@etcd-ts/api'
import type { Command, Invocation } from '../../cli/command.ts'
import { openSession } from '../../connection/session.ts'
import { displayDone } from '../../output/display.ts'
import { badArguments } from '../../process/exit.ts'

export const deleteUser: Command = {
  name: 'delete',
  use: 'delete <user name>',
  short: 'Deletes a user',
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, io } = invocation
  const [name] = args
  if (name === undefined || args.length > 1)
    throw badArguments('user delete command requires user name as its argument')
  const session = await openSession(invocation)
  const client = await session.connect()
  const response = await client.auth.userDelete({ name }, session)
  displayDone(io, session.format, etcdserverpb.AuthUserDeleteResponse, response, `User ${name} deleted`)
}
