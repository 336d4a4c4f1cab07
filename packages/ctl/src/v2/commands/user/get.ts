import { authRequest } from '../../calls.ts'
import type { Command } from '../../command.ts'
import { parseJson } from '../../members.ts'
import { openForUser, userPath } from '../../users.ts'

export const get: Command = {
  name: 'get',
  usage: "shows a user's roles",
  argsUsage: '<user>',
  async run(invocation) {
    const { client, name } = await openForUser(invocation)
    const response = await authRequest(client, invocation, { method: 'GET', path: userPath(name) })
    const { user = '', roles } = parseJson(response) as { user?: string; roles?: { role: string }[] | null }
    const names = (roles ?? []).map(({ role }) => role)
    // etcdctl prints one leading space per role.
    invocation.io.out(`User: ${user}\nRoles: ${' '.repeat(names.length)}${names.join(' ')}\n`)
  },
}
