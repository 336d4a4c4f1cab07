import { etcdserverpb } from '@etcd-ts/api'
import type { Command, Invocation } from '../../cli/command.ts'
import { openSession } from '../../connection/session.ts'
import { display, messageViews } from '../../output/display.ts'
import { badArguments } from '../../process/exit.ts'
import { displayRole } from '../role/get.ts'

export const get: Command = {
  name: 'get',
  use: 'get <user name> [options]',
  short: 'Prints the roles of a user',
  flags: [{ name: 'detail', type: 'bool', usage: 'also print the permissions of the roles' }],
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, flags, io } = invocation
  const [name] = args
  if (name === undefined || args.length > 1)
    throw badArguments('user get command requires user name as its argument')
  const session = await openSession(invocation)
  const client = await session.connect()
  const response = await client.auth.userGet({ name }, session)
  if (!flags.bool('detail')) {
    display(io, session.format, {
      ...messageViews(etcdserverpb.AuthUserGetResponse, response),
      simple: () => `User: ${name}\nRoles:${response.roles.map((role) => ` ${role}`).join('')}\n`,
    })
    return
  }
  io.out(`User: ${name}\n`)
  for (const role of response.roles) {
    io.out('\n')
    displayRole(io, session.format, role, await client.auth.roleGet({ role }, session))
  }
}
