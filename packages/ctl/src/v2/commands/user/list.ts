import { authRequest, openAuthClient, expectNoArguments } from '../../calls.ts'
import type { Command } from '../../command.ts'
import { parseJson } from '../../members.ts'

export const list: Command = {
  name: 'list',
  usage: 'lists the users',
  argsUsage: '<user>',
  async run(invocation) {
    expectNoArguments(invocation)
    const client = await openAuthClient(invocation)
    const response = await authRequest(client, invocation, { method: 'GET', path: '/v2/auth/users' })
    const { users } = parseJson(response) as { users: { user: string }[] | null }
    invocation.io.out((users ?? []).map(({ user }) => `${user}\n`).join(''))
  },
}
