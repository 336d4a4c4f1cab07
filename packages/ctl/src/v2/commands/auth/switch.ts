import { authRequest, openAuthClient, expectNoArguments } from '../../calls.ts'
import type { Command, Invocation } from '../../command.ts'

export const enable: Command = {
  name: 'enable',
  usage: 'enables authentication',
  argsUsage: ' ',
  run: (invocation) => change(invocation, 'PUT', 'Enabled'),
}

export const disable: Command = {
  name: 'disable',
  usage: 'disables authentication',
  argsUsage: ' ',
  run: (invocation) => change(invocation, 'DELETE', 'Disabled'),
}

async function change(invocation: Invocation, method: string, done: string): Promise<void> {
  expectNoArguments(invocation)
  const client = await openAuthClient(invocation)
  await authRequest(client, invocation, { method, path: '/v2/auth/enable' })
  invocation.io.out(`Authentication ${done}\n`)
}
