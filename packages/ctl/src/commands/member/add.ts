import { etcdserverpb, quote } from '@etcd-ts/api'
import type { Command, Invocation } from '../../cli/command.ts'
import { badArguments } from '../../process/exit.ts'
import { openSession } from '../../connection/session.ts'
import { displayChange, peerUrlsFlag, peerUrlsOf } from './common.ts'

const { MemberAddResponse } = etcdserverpb

export const add: Command = {
  name: 'add',
  use: 'add <memberName> [options]',
  short: 'Adds a member to the cluster and prints the settings for starting it',
  flags: [
    peerUrlsFlag('peer URLs of the new member'),
    { name: 'learner', type: 'bool', usage: 'add the member as a learner (a non-voting member)' },
  ],
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, flags, io } = invocation
  const [name] = args
  if (name === undefined) throw badArguments('member name not provided')
  if (args.length > 1) throw badArguments(`too many arguments${guesses(args)}`)
  const peerURLs = peerUrlsOf(flags)
  const session = await openSession(invocation)
  const client = await session.connect()
  const response = await client.cluster.memberAdd({ peerURLs, isLearner: flags.bool('learner') }, session)
  const memberId = response.member?.ID ?? 0n
  displayChange(session, io, MemberAddResponse, response, {
    memberId,
    change: 'added to',
    more: [
      '',
      `ETCD_NAME=${quote(name)}`,
      `ETCD_INITIAL_CLUSTER=${quote(initialCluster(response, memberId, name))}`,
      `ETCD_INITIAL_ADVERTISE_PEER_URLS=${quote(flags.text('peer-urls'))}`,
      'ETCD_INITIAL_CLUSTER_STATE="existing"\n',
    ].join('\n'),
  })
}

function guesses(args: readonly string[]): string {
  const urls = args.filter((arg) => arg.toLowerCase().startsWith('http'))
  return urls.map((url) => `, did you mean --peer-urls=${url}`).join('')
}

/** Builds `ETCD_INITIAL_CLUSTER`. The cluster learns a new member's name only when it starts, hence `newName`. */
function initialCluster(
  { members }: etcdserverpb.MemberAddResponse,
  memberId: bigint,
  newName: string,
): string {
  return members
    .flatMap(({ ID, name, peerURLs }) => {
      return peerURLs.map((url) => `${ID === memberId ? newName : name}=${url}`)
    })
    .join(',')
}
