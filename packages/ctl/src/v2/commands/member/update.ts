import { memberErrorText } from '../../calls.ts'
import type { Command } from '../../command.ts'
import { totalTimeout } from '../../deadline.ts'
import { ExitCode, Failure } from '../../failure.ts'
import { openClient } from '../../open-client.ts'

const USAGE =
  'Provide an ID and a list of comma separated peerURL (0xabcd http://example.com,http://example1.com)'

export const update: Command = {
  name: 'update',
  usage: "changes a member's peer URLs",
  argsUsage: '<memberID> <peerURLs>',
  async run(invocation) {
    const { args, globals, io } = invocation
    const [id, urls] = args
    if (id === undefined || urls === undefined || args.length !== 2)
      throw new Failure(ExitCode.BadArguments, USAGE)
    const client = await openClient(invocation)
    const response = await client.do(
      { method: 'PUT', path: `/v2/members/${id}`, json: { peerURLs: urls.split(',') } },
      totalTimeout(globals),
    )
    if (response.status !== 204) throw new Error(memberErrorText(response, [400, 404, 409]))
    io.out(`Updated member with ID ${id} in cluster\n`)
  },
}
