import { entriesOf } from '../../cli/command.ts'
import { authRequest, expectNoArguments, openAuthClient } from '../calls.ts'
import type { Command, Group, Invocation } from '../command.ts'

const enable: Command = {
  name: 'enable',
  usage: 'enables authentication',
  argsUsage: ' ',
  checksArguments: true,
  run: (invocation) => change(invocation, 'PUT', 'Enabled'),
}

const disable: Command = {
  name: 'disable',
  usage: 'disables authentication',
  argsUsage: ' ',
  checksArguments: true,
  run: (invocation) => change(invocation, 'DELETE', 'Disabled'),
}

async function change(invocation: Invocation, method: string, done: string): Promise<void> {
  expectNoArguments(invocation)
  const client = await openAuthClient(invocation)
  await authRequest(client, invocation, { method, path: '/v2/auth/enable' })
  invocation.io.out(`Authentication ${done}\n`)
}

export const auth: Group = {
  name: 'auth',
  usage: 'enables and disables authentication',
  commands: entriesOf(enable, disable),
}
