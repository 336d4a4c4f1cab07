import { messageOf } from '@etcd-ts/platform/error-texts'
import { expectNoArguments, unexpectedStatus } from '../../calls.ts'
import type { Client } from '../../client.ts'
import type { Command } from '../../command.ts'
import { totalTimeout } from '../../deadline.ts'
import { ExitCode, Failure } from '../../failure.ts'
import { listMembers, parseJson, type Member } from '../../members.ts'
import { openClient } from '../../open-client.ts'

export const list: Command = {
  name: 'list',
  usage: 'lists the members',
  argsUsage: ' ',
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
