import { ApiError, type etcdserverpb } from '@etcd-ts/api'
import { LeaseExpiredError, type Client } from '@etcd-ts/client'
import { callErrorText } from '../../connection/call-error.ts'
import type { Command, Invocation } from '../../cli/command.ts'
import { ExitCode, ExitError } from '../../process/exit.ts'
import { display } from '../../output/display.ts'
import { fieldLine } from '../../output/fields.ts'
import { openSession } from '../../connection/session.ts'
import { orBadConnection, hexLease, leaseIdOf, leaseViews } from './common.ts'

export const keepAlive: Command = {
  name: 'keep-alive',
  use: 'keep-alive [options] <leaseID>',
  short: 'Keeps a lease alive until interrupted',
  flags: [{ name: 'once', type: 'bool', usage: 'renew the lease once, then exit' }],
  run,
}

type Renewal = etcdserverpb.LeaseKeepAliveResponse

async function run(invocation: Invocation): Promise<void> {
  const { args, flags, io } = invocation
  const leaseId = leaseIdOf(args, 'lease keep-alive command needs lease ID as argument')
  const session = await openSession(invocation)
  const client = await session.connect()
  const show = ({ header, ID, TTL }: Renewal): void => {
    const views = leaseViews(header, {
      simple: `lease ${hexLease(ID)} keepalived with TTL(${TTL})\n`,
      json: `"ID":${ID},"TTL":${TTL}`,
      fields: fieldLine('ID', ID) + fieldLine('TTL', TTL),
    })
    display(io, session.format, views)
  }
  if (flags.bool('once')) {
    show(await orBadConnection(client.lease.keepAliveOnce(leaseId)))
    return
  }
  const error = await keepAliveUntilLost(client, leaseId, show)
  const isGone = error instanceof ApiError && error.reason === 'leaseNotFound'
  if (!isGone && !(error instanceof LeaseExpiredError)) {
    throw new ExitError(ExitCode.BadConnection, callErrorText(error), { cause: error })
  }
  if (session.format === 'simple') io.out(`lease ${hexLease(leaseId)} expired or revoked.\n`)
}

/** Renews the lease until that fails. @returns the error that ended the renewals @throws whatever `show` throws */
function keepAliveUntilLost(
  client: Client,
  leaseId: bigint,
  show: (renewal: Renewal) => void,
): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const onRenewed = (renewal: Renewal): void => {
      try {
        show(renewal)
      } catch (error) {
        reject(error)
      }
    }
    void client.lease.keepAlive(leaseId, { onRenewed }).ended.then(resolve)
  })
}
