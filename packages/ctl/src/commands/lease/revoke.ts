import { etcdserverpb } from '@etcd-ts/api'
import { callErrorText } from '../../connection/call-error.ts'
import type { Command, Invocation } from '../../cli/command.ts'
import { ExitCode, ExitError } from '../../process/exit.ts'
import { display } from '../../output/display.ts'
import { headerFields } from '../../output/fields.ts'
import { messageJson } from '../../output/json.ts'
import { openSession } from '../../connection/session.ts'
import { hexLease, leaseIdOf } from './common.ts'

const { LeaseRevokeResponse } = etcdserverpb

export const revoke: Command = {
  name: 'revoke',
  use: 'revoke <leaseID>',
  short: 'Revokes a lease and deletes its keys',
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, io } = invocation
  const leaseId = leaseIdOf(args, 'lease revoke command needs 1 argument')
  const session = await openSession(invocation)
  const client = await session.connect()
  const response = await client.lease.revoke({ ID: leaseId }, session).catch((error: unknown) => {
    const message = `failed to revoke lease (${callErrorText(error)})`
    throw new ExitError(ExitCode.Error, message, { cause: error })
  })
  display(io, session.format, {
    simple: () => `lease ${hexLease(leaseId)} revoked\n`,
    json: () => `${messageJson(LeaseRevokeResponse, response)}\n`,
    fields: () => headerFields(response.header),
    protobuf: () => failProtobuf(response),
  })
}

/** etcdctl's error for a response that it cannot encode. */
function failProtobuf({ header }: etcdserverpb.LeaseRevokeResponse): never {
  const members = Object.entries({
    cluster_id: header?.clusterId,
    member_id: header?.memberId,
    revision: header?.revision,
    raft_term: header?.raftTerm,
  })
  const shown = members.filter(([, value]) => value).map(([name, value]) => `${name}:${value} `)
  const type = 'clientv3.LeaseRevokeResponse'
  throw new ExitError(ExitCode.BadFeature, `marshal unsupported for type ${type} ({${shown.join('')}})`)
}
