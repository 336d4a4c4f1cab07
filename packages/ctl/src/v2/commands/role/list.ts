import { openAuthClient, expectNoArguments, unexpectedStatus } from '../../calls.ts'
import type { Command } from '../../command.ts'
import { totalTimeout } from '../../deadline.ts'
import { parseJson } from '../../members.ts'
import type { Role } from '../../users.ts'

export const list: Command = {
  name: 'list',
  usage: 'lists the roles',
  argsUsage: ' ',
  async run(invocation) {
    expectNoArguments(invocation)
    const client = await openAuthClient(invocation)
    const response = await client.do(
      { method: 'GET', path: '/v2/auth/roles' },
      totalTimeout(invocation.globals),
    )
    // This is the only auth request for which etcdctl ignores the server's error message.
    if (response.status !== 200) throw new Error(unexpectedStatus(response))
    const { roles } = parseJson(response) as { roles: Role[] | null }
    invocation.io.out((roles ?? []).map(({ role }) => `${role}\n`).join(''))
  },
}
