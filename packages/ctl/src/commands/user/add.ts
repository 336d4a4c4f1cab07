import { etcdserverpb } from '@etcd-ts/api'
import type { Command, Invocation } from '../../cli/command.ts'
import { openSession } from '../../connection/session.ts'
import { displayDone } from '../../output/display.ts'
import { badArguments } from '../../process/exit.ts'
import { interactiveFlag, readNewPassword } from './new-password.ts'

export const add: Command = {
  name: 'add',
  use: 'add <user name or user:password> [options]',
  short: 'Creates a user',
  notes: 'Prompts for the password unless it is given as an argument or a flag.',
  flags: [
    interactiveFlag,
    { name: 'new-user-password', type: 'string', usage: 'password of the new user' },
    {
      name: 'no-password',
      type: 'bool',
      usage: 'create a user that can authenticate only with a client certificate (by common name)',
    },
  ],
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, io } = invocation
  const [argument] = args
  if (argument === undefined || args.length > 1)
    throw badArguments('user add command requires user name as its argument')
  const request = await newUser(invocation, argument)
  const session = await openSession(invocation)
  const client = await session.connect()
  const response = await client.auth.userAdd(request, session)
  displayDone(io, session.format, etcdserverpb.AuthUserAddResponse, response, `User ${request.name} created`)
}

async function newUser(
  invocation: Invocation,
  argument: string,
): Promise<etcdserverpb.AuthUserAddRequestInit & { readonly name: string }> {
  const { flags } = invocation
  const options = { noPassword: flags.bool('no-password') }
  if (options.noPassword) return { name: argument, options }
  const given = flags.text('new-user-password')
  if (given !== '') return { name: argument, password: given, options }
  const colon = argument.indexOf(':')
  if (colon === 0) throw badArguments('empty user name is not allowed')
  if (colon > 0) return { name: argument.slice(0, colon), password: argument.slice(colon + 1), options }
  return { name: argument, password: await readNewPassword(invocation, argument), options }
}
