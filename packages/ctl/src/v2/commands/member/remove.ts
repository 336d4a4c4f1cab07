import { messageOf } from '@etcd-ts/platform/error-texts'
import { memberErrorText, onlyArgument } from '../../calls.ts'
import type { Command } from '../../command.ts'
import { totalTimeout } from '../../deadline.ts'
import { ExitCode, Failure } from '../../failure.ts'
import { listMembers, type Member } from '../../members.ts'
import { openClient } from '../../open-client.ts'

export const remove: Command = {
  name: 'remove',
  usage: 'removes a member from the cluster',
  argsUsage: '<memberID>',
  async run(invocation) {
    const { globals, io } = invocation
    const id = onlyArgument(invocation, 'Provide a single member ID')
    const client = await openClient(invocation)
    const signal = totalTimeout(globals)
    const members = await listMembers(client, signal).catch((error: unknown): never => {
      const text = `Error while verifying ID against known members: ${messageOf(error)}`
      throw new Failure(ExitCode.BadArguments, text, { cause: error })
    })
    for (const member of members) if (member.name === id) io.err(idInstead(member))
    if (!members.some((member) => member.id === id)) {
      const text = `Couldn't find a member in the cluster with an ID of ${id}.`
      throw new Failure(ExitCode.BadArguments, text)
    }
    const response = await client.do({ method: 'DELETE', path: `/v2/members/${id}` }, signal)
    if (response.status !== 204) {
      const reason = memberErrorText(response, [410])
      throw new Failure(ExitCode.BadArguments, `Received an error trying to remove member ${id}: ${reason}`)
    }
    io.out(`Removed member ${id} from cluster\n`)
  },
}

/** Names need not be unique, so a name is not accepted in place of an ID. */
function idInstead({ name, id }: Member): string {
  return `Found a member named ${name}; if this is correct, please use its ID, eg:\n\tetcdctl member remove ${id}\n`
}
