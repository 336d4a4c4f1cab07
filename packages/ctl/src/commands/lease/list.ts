import type { Command, Invocation } from '../../cli/command.ts'
import { display } from '../../output/display.ts'
import { fieldLine } from '../../output/fields.ts'
import { openSession } from '../../connection/session.ts'
import { orBadConnection, hexLease, leaseViews } from './common.ts'

export const list: Command = {
  name: 'list',
  use: 'list',
  short: 'Lists all leases',
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const session = await openSession(invocation)
  const client = await session.connect()
  const { header, leases } = await orBadConnection(client.lease.list())
  const lines = leases.map(({ ID }) => `${hexLease(ID)}\n`)
  const views = leaseViews(header, {
    simple: `found ${leases.length} leases\n${lines.join('')}`,
    json: `"leases":[${leases.map(({ ID }) => `{"id":${ID}}`).join(',')}]`,
    fields: leases.map(({ ID }) => fieldLine('ID', ID)).join(''),
  })
  display(invocation.io, session.format, views)
}
