import type { Command } from '../../command.ts'
import { ExitCode, Failure } from '../../failure.ts'
import { openForUser, putUser } from '../../users.ts'

export const passwd: Command = {
  name: 'passwd',
  usage: "changes a user's password",
  argsUsage: '<user>',
  async run(invocation) {
    const { client, name } = await openForUser(invocation)
    const password = await invocation.io.readSecret('New password: ')
    const { isNew } = await putUser(client, invocation, name, { password })
    if (isNew) {
      // The request created the user instead of updating it. etcdctl reports that with an empty line.
      invocation.io.err('\n')
      throw new Failure(ExitCode.BadArguments, '')
    }
    invocation.io.out('Password updated\n')
  },
}
