import { bytesOf, type etcdserverpb, textOf } from '@etcd-ts/api'
import type { Command, Invocation } from '../../cli/command.ts'
import { display } from '../../output/display.ts'
import { fieldLine } from '../../output/fields.ts'
import { openSession } from '../../connection/session.ts'
import { orBadConnection, hexLease, leaseIdOf, leaseViews } from './common.ts'

/** The TTL reported for a lease that does not exist. */
const NONE = -1n

export const timetolive: Command = {
  name: 'timetolive',
  use: 'timetolive <leaseID> [options]',
  short: 'Shows the remaining TTL of a lease',
  flags: [{ name: 'keys', type: 'bool', usage: 'also print the keys attached to the lease' }],
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, flags, io } = invocation
  const leaseId = leaseIdOf(args, 'lease timetolive command needs lease ID as argument')
  const withKeys = flags.bool('keys')
  const session = await openSession(invocation)
  const client = await session.connect()
  const response = await orBadConnection(client.lease.timeToLive({ ID: leaseId, keys: withKeys }))
  const { header, ID, TTL, grantedTTL, keys } = response
  const encoded = keys.map((key) => `"${Buffer.from(key).toString('base64')}"`)
  const keysJson = keys.length === 0 ? 'null' : `[${encoded.join(',')}]`
  const views = leaseViews(header, {
    simple: bytesOf(simpleLine(response, withKeys)),
    json: `"id":${ID},"ttl":${TTL},"granted-ttl":${grantedTTL},"keys":${keysJson}`,
    fields: [
      fieldLine('ID', ID),
      fieldLine('TTL', TTL),
      fieldLine('GrantedTTL', grantedTTL),
      ...keys.map((key) => fieldLine('Key', key)),
    ].join(''),
  })
  display(io, session.format, views)
}

function simpleLine(
  { ID, TTL, grantedTTL, keys }: etcdserverpb.LeaseTimeToLiveResponse,
  withKeys: boolean,
): string {
  if (TTL === NONE) return `lease ${hexLease(ID)} already expired\n`
  const attached = withKeys ? `, attached keys([${keys.map(textOf).join(' ')}])` : ''
  return `lease ${hexLease(ID)} granted with TTL(${grantedTTL}s), remaining(${TTL}s)${attached}\n`
}
