import { etcdserverpb } from '@etcd-ts/api'
import type { Command, Invocation } from '../../cli/command.ts'
import { openSession } from '../../connection/session.ts'
import { displayDone } from '../../output/display.ts'
import { badArguments } from '../../process/exit.ts'
import { interactiveFlag, readNewPassword } from './new-password.ts'

export const passwd: Command = {
  name: 'passwd',
  use: 'passwd <user name> [options]',
  short: "Changes a user's password",
  flags: [interactiveFlag],
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, io } = invocation
  const [name] = args
  if (name === undefined || args.length > 1)
    throw badArguments('user passwd command requires user name as its argument')
  const password = await readNewPassword(invocation, name)
  const session = await openSession(invocation)
  const client = await session.connect()
  const response = await client.auth.userChangePassword({ name, password }, session)
  displayDone(io, session.format, etcdserverpb.AuthUserChangePasswordResponse, response, 'Password updated')
}
