import type { Command, Invocation } from '../../cli/command.ts'
import { openSession } from '../../connection/session.ts'
import { badArguments } from '../../process/exit.ts'

export const disable: Command = {
  name: 'disable',
  use: 'disable',
  short: 'Disables authentication',
  notes: 'Any client that can reach a member then has full access. Users and roles are kept.',
  run,
}

async function run(invocation: Invocation): Promise<void> {
  if (invocation.args.length > 0) throw badArguments('auth disable command does not accept any arguments')
  const session = await openSession(invocation)
  const client = await session.connect()
  await client.auth.authDisable(session)
  invocation.io.out('Authentication Disabled\n')
}
