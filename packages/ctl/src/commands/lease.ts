import { ApiError, bytesOf, etcdserverpb, parseInteger, textOf } from '@etcd-ts/api'
import { type Client, LeaseExpiredError } from '@etcd-ts/client'
import { messageOf } from '@etcd-ts/platform/error-texts'
import { type Command, entriesOf } from '../cli/command.ts'
import { callErrorText } from '../connection/call-error.ts'
import { clientCommand, onlyArgument } from '../connection/client-command.ts'
import { display, type Views } from '../output/display.ts'
import { fieldLine, headerFields, leaseField } from '../output/fields.ts'
import { messageJson, textJson } from '../output/json.ts'
import { hexLease } from '../output/lease-id.ts'
import type { Style } from '../output/style.ts'
import { badArguments, ExitCode, ExitError } from '../process/exit.ts'
import { statusOutput } from '../process/io.ts'
import { parseLeaseId } from './lease-argument.ts'

const { LeaseRevokeResponse, ResponseHeader } = etcdserverpb
/** The TTL reported for a lease that does not exist. */
const NONE = -1n

const grant = clientCommand({
  name: 'grant',
  use: 'grant <ttl>',
  argumentsMax: 'checked',
  short: 'Grants a lease with a TTL of <ttl> seconds',
  parse: ({ args }) => secondsOf(onlyArgument(args, 'lease grant command needs TTL argument')),
  async call({ client, session }, seconds) {
    const response = await client.lease.grant({ TTL: seconds }, session).catch((error: unknown) => {
      const message = `failed to grant lease (${callErrorText(error)})`
      throw new ExitError(ExitCode.Error, message, { cause: error })
    })
    const { header, ID, TTL, error } = response
    return leaseViews(header, session.style, {
      simple: `lease ${hexLease(ID)} granted with TTL(${TTL}s)\n`,
      json: `"ID":${ID},"TTL":${TTL},"Error":${textJson(error)}`,
      fields: leaseField('ID', ID, session.style) + fieldLine('TTL', TTL),
    })
  },
})

function secondsOf(text: string): bigint {
  try {
    return parseInteger(text, { base: 10, signed: true })
  } catch (error) {
    throw badArguments(`bad TTL (${messageOf(error)})`)
  }
}

const revoke = clientCommand({
  name: 'revoke',
  use: 'revoke <leaseID>',
  argumentsMax: 'checked',
  short: 'Revokes a lease and deletes its keys',
  parse: ({ args }) => leaseIdOf(args, 'lease revoke command needs 1 argument'),
  async call({ client, session }, leaseId) {
    const response = await client.lease.revoke({ ID: leaseId }, session).catch((error: unknown) => {
      const message = `failed to revoke lease (${callErrorText(error)})`
      throw new ExitError(ExitCode.Error, message, { cause: error })
    })
    return {
      simple: () => `lease ${hexLease(leaseId)} revoked\n`,
      json: () => `${messageJson(LeaseRevokeResponse, response)}\n`,
      fields: () => headerFields(response.header, session.style),
      protobuf: () => failProtobuf(response),
    }
  },
})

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

const timetolive = clientCommand({
  name: 'timetolive',
  use: 'timetolive <leaseID> [options]',
  argumentsMax: 'checked',
  short: 'Shows the remaining TTL of a lease',
  flags: [{ name: 'keys', type: 'bool', usage: 'also print the keys attached to the lease' }],
  parse: ({ args }) => leaseIdOf(args, 'lease timetolive command needs lease ID as argument'),
  async call({ client, session, flags }, leaseId) {
    const withKeys = flags.bool('keys')
    const response = await orBadConnection(client.lease.timeToLive({ ID: leaseId, keys: withKeys }))
    const { header, ID, TTL, grantedTTL, keys } = response
    const encoded = keys.map((key) => `"${Buffer.from(key).toString('base64')}"`)
    const keysJson = keys.length === 0 ? 'null' : `[${encoded.join(',')}]`
    return leaseViews(header, session.style, {
      simple: bytesOf(simpleLine(response, withKeys)),
      json: `"id":${ID},"ttl":${TTL},"granted-ttl":${grantedTTL},"keys":${keysJson}`,
      fields: [
        leaseField('ID', ID, session.style),
        fieldLine('TTL', TTL),
        fieldLine('GrantedTTL', grantedTTL),
        ...keys.map((key) => fieldLine('Key', key)),
      ].join(''),
    })
  },
})

function simpleLine(
  { ID, TTL, grantedTTL, keys }: etcdserverpb.LeaseTimeToLiveResponse,
  withKeys: boolean,
): string {
  if (TTL === NONE) return `lease ${hexLease(ID)} already expired\n`
  const attached = withKeys ? `, attached keys([${keys.map(textOf).join(' ')}])` : ''
  return `lease ${hexLease(ID)} granted with TTL(${grantedTTL}s), remaining(${TTL}s)${attached}\n`
}

const list = clientCommand({
  name: 'list',
  use: 'list',
  short: 'Lists all leases',
  // As in etcdctl, arguments are ignored.
  parse: () => undefined,
  async call({ client, session }) {
    const { header, leases } = await orBadConnection(client.lease.list())
    const lines = leases.map(({ ID }) => `${hexLease(ID)}\n`)
    return leaseViews(header, session.style, {
      simple: `found ${leases.length} leases\n${lines.join('')}`,
      json: `"leases":[${leases.map(({ ID }) => `{"id":${ID}}`).join(',')}]`,
      fields: leases.map(({ ID }) => leaseField('ID', ID, session.style)).join(''),
    })
  },
})

const keepAlive = clientCommand({
  name: 'keep-alive',
  use: 'keep-alive [options] <leaseID>',
  argumentsMax: 'checked',
  short: 'Keeps a lease alive until interrupted',
  flags: [{ name: 'once', type: 'bool', usage: 'renew the lease once, then exit' }],
  async parse({ args, flags, io }) {
    const leaseId = leaseIdOf(args, 'lease keep-alive command needs lease ID as argument')
    // Before connecting, which prints lines with NODE_DEBUG.
    if (!flags.bool('once')) await io.queueOutput?.()
    return leaseId
  },
  async call({ client, session, flags, io }, leaseId) {
    const output = statusOutput(io)
    const show = ({ header, ID, TTL }: Renewal): void => {
      const views = leaseViews(header, session.style, {
        simple: `lease ${hexLease(ID)} keepalived with TTL(${TTL})\n`,
        json: `"ID":${ID},"TTL":${TTL}`,
        fields: leaseField('ID', ID, session.style) + fieldLine('TTL', TTL),
      })
      display(output, session.format, views)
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
    await io.flush() // a full queue would drop the last line
    if (session.format === 'simple') output.out(`lease ${hexLease(leaseId)} expired or revoked.\n`)
  },
})

type Renewal = etcdserverpb.LeaseKeepAliveResponse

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

/** Parses the single lease ID argument. @throws ExitError with the message `missing` unless there is exactly one */
function leaseIdOf(args: readonly string[], missing: string): bigint {
  return parseLeaseId(onlyArgument(args, missing), 'lease ID arg')
}

/** The fields of a response other than its header, in each format. */
interface LeaseViews {
  readonly simple: string | Uint8Array
  /** JSON members, printed at the same level as those of the header. Zero values are included. */
  readonly json: string
  readonly fields: string
}

/** The output formats of a lease response. The protobuf format has only the header. */
function leaseViews(
  header: etcdserverpb.ResponseHeader | undefined,
  style: Style,
  { simple, json, fields }: LeaseViews,
): Views {
  const headerJson = messageJson(ResponseHeader, header ?? {}).slice(1, -1)
  return {
    simple: () => simple,
    json: () => `{${headerJson}${headerJson === '' ? '' : ','}${json}}\n`,
    fields: () => headerFields(header, style) + fields,
    protobuf: () => ResponseHeader.encode(header ?? {}),
  }
}

/** Awaits a request and maps any failure to the exit code for a bad connection. @throws ExitError */
async function orBadConnection<Result>(call: Promise<Result>): Promise<Result> {
  try {
    return await call
  } catch (error) {
    throw new ExitError(ExitCode.BadConnection, callErrorText(error), { cause: error })
  }
}

export const lease: Command = {
  name: 'lease',
  use: 'lease <subcommand>',
  short: 'Manages leases',
  commands: [
    ...entriesOf(grant, revoke, timetolive, list, keepAlive),
    { name: 'prune', load: async () => (await import('./lease-prune.ts')).prune, isNewer: true },
  ],
}
