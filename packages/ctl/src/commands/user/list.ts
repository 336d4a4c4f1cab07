import { etcdserverpb } from '@etcd-ts/api'
import type { Command, Invocation } from '../../cli/command.ts'
import { openSession } from '../../connection/session.ts'
import { display, messageViews } from '../../output/display.ts'
import { badArguments } from '../../process/exit.ts'

export const list: Command = {
  name: 'list',
  use: 'list',
  short: 'Lists the users',
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, io } = invocation
  if (args.length > 0) throw badArguments('user list command requires no arguments')
  const session = await openSession(invocation)
  const client = await session.connect()
  const response = await client.auth.userList(session)
  display(io, session.format, {
    ...messageViews(etcdserverpb.AuthUserListResponse, response),
    simple: () => response.users.map((name) => `${name}\n`).join(''),
  })
}
