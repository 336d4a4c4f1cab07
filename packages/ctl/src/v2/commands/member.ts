import { quote } from '@etcd-ts/api'
import { messageOf } from '@etcd-ts/platform/error-texts'
import { entriesOf } from '../../cli/command.ts'
import { expectNoArguments, memberErrorText, onlyArgument, unexpectedStatus } from '../calls.ts'
import type { Client } from '../client.ts'
import type { Command, Group } from '../command.ts'
import { totalTimeout } from '../deadline.ts'
import { ExitCode, Failure } from '../failure.ts'
import { listMembers, type Member, parseJson } from '../members.ts'
import { openClient } from '../open-client.ts'

const list: Command = {
  name: 'list',
  usage: 'lists the members',
  argsUsage: ' ',
  checksArguments: true,
  async run(invocation) {
    expectNoArguments(invocation)
    const client = await openClient(invocation)
    const signal = totalTimeout(invocation.globals)
    const members = await listMembers(client, signal)
    const leader = await leaderOf(client, signal)
    invocation.io.out(members.map((member) => `${lineOf(member, leader)}\n`).join(''))
  },
}

async function leaderOf(client: Client, signal: AbortSignal): Promise<string> {
  try {
    const response = await client.do({ method: 'GET', path: '/v2/members/leader' }, signal)
    if (response.status !== 200) throw new Error(unexpectedStatus(response))
    return (parseJson(response) as Member).id
  } catch (error) {
    throw new Failure(ExitCode.BadArguments, `Failed to get leader:  ${messageOf(error)}`, { cause: error })
  }
}

function lineOf({ id, name, peerURLs, clientURLs }: Member, leader: string): string {
  const peers = (peerURLs ?? []).join()
  // A member has no name until it first starts.
  if (name === '') return `${id}[unstarted]: peerURLs=${peers}`
  return `${id}: name=${name} peerURLs=${peers} clientURLs=${(clientURLs ?? []).join()} isLeader=${id === leader}`
}

const add: Command = {
  name: 'add',
  usage: 'adds a member to the cluster',
  argsUsage: '<name> <peerURL>',
  checksArguments: true,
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

const remove: Command = {
  name: 'remove',
  usage: 'removes the member with the given ID',
  argsUsage: '<memberID>',
  checksArguments: true,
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

const UPDATE_USAGE =
  'Provide an ID and a list of comma separated peerURL (0xabcd http://example.com,http://example1.com)'

const update: Command = {
  name: 'update',
  usage: "changes a member's peer URLs",
  argsUsage: '<memberID> <peerURLs>',
  checksArguments: true,
  async run(invocation) {
    const { args, globals, io } = invocation
    const [id, urls] = args
    if (id === undefined || urls === undefined || args.length !== 2)
      throw new Failure(ExitCode.BadArguments, UPDATE_USAGE)
    const client = await openClient(invocation)
    const response = await client.do(
      { method: 'PUT', path: `/v2/members/${id}`, json: { peerURLs: urls.split(',') } },
      totalTimeout(globals),
    )
    if (response.status !== 204) throw new Error(memberErrorText(response, [400, 404, 409]))
    io.out(`Updated member with ID ${id} in cluster\n`)
  },
}

export const member: Group = {
  name: 'member',
  usage: 'lists, adds, removes and changes members',
  commands: entriesOf(list, add, remove, update),
}
