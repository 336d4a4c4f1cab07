import { quote } from '@etcd-ts/api'
import { memberErrorText } from '../../calls.ts'
import type { Command } from '../../command.ts'
import { totalTimeout } from '../../deadline.ts'
import { ExitCode, Failure } from '../../failure.ts'
import { listMembers, parseJson, type Member } from '../../members.ts'
import { openClient } from '../../open-client.ts'

export const add: Command = {
  name: 'add',
  usage: 'adds a member to the cluster',
  argsUsage: '<name> <peerURL>',
  async run(invocation) {
    const { args, globals, io } = invocation
    const [name, url] = args
    if (name === undefined || url === undefined || args.length !== 2)
      throw new Failure(ExitCode.BadArguments, 'Provide a name and a single member peerURL')
    const client = await openClient(invocation)
    const signal = totalTimeout(globals)
    const response = await client.do(
      { method: 'POST', path: '/v2/members', json: { peerURLs: [url] } },
      signal,
    )
    if (response.status !== 201) throw new Error(memberErrorText(response, [400, 409]))
    const { id } = parseJson(response) as Member
    io.out(`Added member named ${name} with ID ${id} to cluster\n`)
    const members = await listMembers(client, signal)
    const cluster = members.flatMap((member) =>
      (member.peerURLs ?? []).map((peer) => `${member.id === id ? name : member.name}=${peer}`),
    )
    io.out(`\nETCD_NAME=${quote(name)}\n`)
    io.out(`ETCD_INITIAL_CLUSTER=${quote(cluster.join())}\n`)
    io.out('ETCD_INITIAL_CLUSTER_STATE="existing"\n')
  },
}
