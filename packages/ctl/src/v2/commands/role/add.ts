import type { Command } from '../../command.ts'
import { ExitCode, Failure } from '../../failure.ts'
import { openForRole, putRole, readRole } from '../../users.ts'

export const add: Command = {
  name: 'add',
  usage: 'creates a role without permissions',
  argsUsage: '<role>',
  async run(invocation) {
    const { client, name } = await openForRole(invocation)
    // A read error can be ignored: the write below reports the same problem.
    const existing = await readRole(client, invocation, name).catch(() => undefined)
    if (existing !== undefined) throw new Failure(ExitCode.BadArguments, `Role ${name} already exists`)
    await putRole(client, invocation, name, {})
    invocation.io.out(`Role ${name} created\n`)
  },
}
