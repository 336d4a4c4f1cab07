import { etcdserverpb } from '@etcd-ts/api'
import type { Command, Invocation } from '../../cli/command.ts'
import { openSession } from '../../connection/session.ts'
import { display, messageViews } from '../../output/display.ts'
import { fieldLine, headerFields } from '../../output/fields.ts'
import { badArguments } from '../../process/exit.ts'

export const status: Command = {
  name: 'status',
  use: 'status',
  short: 'Shows whether authentication is enabled',
  notes: 'The auth revision increases with every change to users or roles. Requires etcd 3.5 or later.',
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, io } = invocation
  if (args.length > 0) throw badArguments('auth status command does not accept any arguments')
  const session = await openSession(invocation)
  const client = await session.connect()
  const response = await client.auth.authStatus(session)
  const { header, enabled, authRevision } = response
  display(io, session.format, {
    ...messageViews(etcdserverpb.AuthStatusResponse, response),
    simple: () => `Authentication Status: ${enabled}\nAuthRevision: ${authRevision}\n`,
    fields: () =>
      headerFields(header) + fieldLine('Enabled', enabled) + fieldLine('AuthRevision', authRevision),
  })
}
