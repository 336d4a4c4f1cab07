import { authRequest } from '../../calls.ts'
import type { Command } from '../../command.ts'
import { openForUser, userPath } from '../../users.ts'

export const remove: Command = {
  name: 'remove',
  usage: 'removes a user',
  argsUsage: '<user>',
  async run(invocation) {
    const { client, name } = await openForUser(invocation)
    await authRequest(client, invocation, { method: 'DELETE', path: userPath(name) })
    invocation.io.out(`User ${name} removed\n`)
  },
}
