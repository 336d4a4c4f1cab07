import { etcdserverpb } from '@etcd-ts/api'
import type { Command, Invocation } from '../../cli/command.ts'
import { openSession } from '../../connection/session.ts'
import { displayChange, memberIdOf, peerUrlsFlag, peerUrlsOf } from './common.ts'

export const update: Command = {
  name: 'update',
  use: 'update <memberID> [options]',
  short: 'Changes the peer URLs of a member',
  flags: [peerUrlsFlag('new peer URLs of the member')],
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const memberId = memberIdOf(invocation.args)
  const peerURLs = peerUrlsOf(invocation.flags)
  const session = await openSession(invocation)
  const client = await session.connect()
  const response = await client.cluster.memberUpdate({ ID: memberId, peerURLs }, session)
  displayChange(session, invocation.io, etcdserverpb.MemberUpdateResponse, response, {
    memberId,
    change: 'updated in',
  })
}
