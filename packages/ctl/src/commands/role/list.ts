import { etcdserverpb, quote } from '@etcd-ts/api'
import type { Command, Invocation } from '../../cli/command.ts'
import { openSession } from '../../connection/session.ts'
import { display, messageViews } from '../../output/display.ts'
import { headerFields } from '../../output/fields.ts'
import { badArguments } from '../../process/exit.ts'

export const list: Command = {
  name: 'list',
  use: 'list',
  short: 'Lists the roles',
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, io } = invocation
  if (args.length > 0) throw badArguments('role list command requires no arguments')
  const session = await openSession(invocation)
  const client = await session.connect()
  const response = await client.auth.roleList(session)
  const { header, roles } = response
  display(io, session.format, {
    ...messageViews(etcdserverpb.AuthRoleListResponse, response),
    simple: () => roles.map((role) => `${role}\n`).join(''),
    fields: () => `${headerFields(header)}"Roles" :${roles.map((role) => ` ${quote(role)}`).join('')}\n`,
  })
}
