import { authRequest } from '../../calls.ts'
import type { Command } from '../../command.ts'
import { openForRole, rolePath } from '../../users.ts'

export const remove: Command = {
  name: 'remove',
  usage: 'removes a role',
  argsUsage: '<role>',
  async run(invocation) {
    const { client, name } = await openForRole(invocation)
    await authRequest(client, invocation, { method: 'DELETE', path: rolePath(name) })
    invocation.io.out(`Role ${name} removed\n`)
  },
}
