import { type AnyCodec, ApiError, etcdserverpb, type Field, parseInteger, quote } from '@etcd-ts/api'
import type { Client } from '@etcd-ts/client'
import { systemClock } from '@etcd-ts/platform/clock'
import { messageOf } from '@etcd-ts/platform/error-texts'
import { type Command, entriesOf, type Invocation } from '../cli/command.ts'
import type { FlagSet, FlagSpec } from '../cli/flags.ts'
import { clientCommand, onlyArgument } from '../connection/client-command.ts'
import { logLine } from '../connection/environment.ts'
import { openSession, type Session } from '../connection/session.ts'
import { display, messageViews, type Views } from '../output/display.ts'
import { fieldLine, headerFields, idField } from '../output/fields.ts'
import { messageJson } from '../output/json.ts'
import type { Style } from '../output/style.ts'
import { badArguments } from '../process/exit.ts'
import type { Io } from '../process/io.ts'
import { isSerializable } from './consistency.ts'

const {
  MemberAddResponse,
  MemberListResponse,
  MemberPromoteResponse,
  MemberRemoveResponse,
  MemberUpdateResponse,
} = etcdserverpb
const PROMOTE_EVERY_MS = 1000

const add = clientCommand({
  name: 'add',
  use: 'add <memberName> [options]',
  argumentsMax: 'checked',
  short: 'Adds a member to the cluster and prints the settings for starting it',
  flags: [
    peerUrlsFlag('peer URLs of the new member'),
    { name: 'learner', type: 'bool', usage: 'add the member as a learner (a non-voting member)' },
  ],
  parse({ args, flags }) {
    const [name] = args
    if (name === undefined) throw badArguments('member name not provided')
    if (args.length > 1) throw badArguments(`too many arguments${guesses(args)}`)
    return { name, peerURLs: peerUrlsOf(flags) }
  },
  async call({ client, session, flags }, { name, peerURLs }) {
    const response = await client.cluster.memberAdd({ peerURLs, isLearner: flags.bool('learner') }, session)
    const memberId = response.member?.ID ?? 0n
    return changeViews(session, MemberAddResponse, response, {
      memberId,
      change: response.member?.isLearner === true ? session.style.learnerAdded : 'added to',
      more: [
        '',
        `ETCD_NAME=${quote(name)}`,
        `ETCD_INITIAL_CLUSTER=${quote(initialCluster(response, memberId, name))}`,
        `ETCD_INITIAL_ADVERTISE_PEER_URLS=${quote(flags.text('peer-urls'))}`,
        'ETCD_INITIAL_CLUSTER_STATE="existing"\n',
      ].join('\n'),
    })
  },
})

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

const remove = clientCommand({
  name: 'remove',
  use: 'remove <memberID>',
  argumentsMax: 'checked',
  short: 'Removes a member, which can never rejoin under the same ID',
  parse: ({ args }) => memberIdOf(args),
  async call({ client, session }, memberId) {
    const response = await client.cluster.memberRemove({ ID: memberId }, session)
    return changeViews(session, MemberRemoveResponse, response, { memberId, change: 'removed from' })
  },
})

const update = clientCommand({
  name: 'update',
  use: 'update <memberID> [options]',
  argumentsMax: 'checked',
  short: 'Changes the peer URLs of a member',
  flags: [peerUrlsFlag('new peer URLs of the member')],
  parse: ({ args, flags }) => ({ memberId: memberIdOf(args), peerURLs: peerUrlsOf(flags) }),
  async call({ client, session }, { memberId, peerURLs }) {
    const response = await client.cluster.memberUpdate({ ID: memberId, peerURLs }, session)
    return changeViews(session, MemberUpdateResponse, response, { memberId, change: 'updated in' })
  },
})

const list = clientCommand({
  name: 'list',
  use: 'list',
  short: 'Lists the members of the cluster',
  long: [
    'For each member, prints its ID, whether it has started, its name, its peer URLs, its client URLs and whether it',
    'is a learner.',
  ].join('\n'),
  flags: [
    {
      name: 'consistency',
      type: 'string',
      // Serializable by default, because the list is needed most when the cluster has lost its quorum.
      default: 's',
      newer: true,
      usage: 'l for a linearizable read, s for a serializable one, which works without a quorum',
    },
  ],
  parse({ flags }) {
    return { linearizable: !isSerializable(flags) }
  },
  async call({ client, session }, request) {
    const response = await client.cluster.memberList(request, session)
    const rows = response.members.map(row)
    return {
      ...memberViews(MemberListResponse, response, session.hex),
      simple: () => rows.map((cells) => `${cells.join(', ')}\n`).join(''),
      table: () =>
        session.style.table(['ID', 'status', 'name', 'peer addrs', 'client addrs', 'is learner'], rows),
      fields: () => memberFields(response, session.style),
    }
  },
})

function row({ ID, name, peerURLs, clientURLs, isLearner }: etcdserverpb.Member): string[] {
  const state = name === '' ? 'unstarted' : 'started'
  return [ID.toString(16), state, name, peerURLs.join(','), clientURLs.join(','), String(isLearner)]
}

function memberFields(response: etcdserverpb.MemberListResponse, style: Style): string {
  const members = response.members.map((member) => {
    return [
      idField('ID', member.ID, style),
      fieldLine('Name', member.name),
      ...member.peerURLs.map((url) => fieldLine('PeerURL', url)),
      ...member.clientURLs.map((url) => fieldLine('ClientURL', url)),
      fieldLine('IsLearner', member.isLearner),
      '\n',
    ].join('')
  })
  return headerFields(response.header, style) + members.join('')
}

const promote: Command = {
  name: 'promote',
  use: 'promote <memberID>',
  argumentsMax: 'checked',
  short: 'Promotes a learner to a voting member',
  long: 'A learner can be promoted once it has caught up with the leader.',
  flags: [
    {
      name: 'all',
      type: 'bool',
      newer: true,
      usage: 'promote all learners, waiting for each to catch up',
    },
  ],
  run: runPromote,
}

async function runPromote(invocation: Invocation): Promise<void> {
  const { args, flags, io } = invocation
  const isAll = flags.bool('all')
  if (isAll && args.length > 0) throw badArguments('--all takes no member ID')
  const memberId = isAll ? undefined : memberIdOf(args)
  const session = await openSession(invocation)
  // With --all, "learner not ready" is expected and retried, so it is not logged.
  const client = await session.connect(undefined, { warns: !isAll })
  if (memberId === undefined) await promoteAll(client, session, io)
  else await promoteOne(memberId, client, session, io)
}

async function promoteOne(memberId: bigint, client: Client, session: Session, io: Io): Promise<void> {
  const response = await client.cluster.memberPromote({ ID: memberId }, session)
  const views = changeViews(session, MemberPromoteResponse, response, { memberId, change: 'promoted in' })
  display(io, session.format, views)
}

/** Retries until every learner has been promoted. */
async function promoteAll(client: Client, session: Session, io: Io): Promise<void> {
  for (let logged = ''; ; await systemClock.sleep(PROMOTE_EVERY_MS)) {
    const { members } = await client.cluster.memberList({}, session)
    const waiting: string[] = []
    for (const { ID, isLearner, name, peerURLs } of members) {
      if (!isLearner) continue
      try {
        await promoteOne(ID, client, session, io)
      } catch (error) {
        if (!(error instanceof ApiError) || error.reason !== 'learnerNotReady') throw error
        waiting.push(name || peerURLs.join())
      }
    }
    if (waiting.length === 0) return
    if (waiting.join() !== logged)
      logLine(io, 'info', 'waiting for learners to catch up', { members: waiting })
    logged = waiting.join()
  }
}

/** Parses the single member ID argument. @throws ExitError */
function memberIdOf(args: readonly string[]): bigint {
  const text = onlyArgument(args, 'member ID is not provided')
  try {
    return parseInteger(text, { base: 16, signed: false })
  } catch (error) {
    throw badArguments(`bad member ID arg (${messageOf(error)}), expecting ID in Hex`)
  }
}

function peerUrlsFlag(what: string): FlagSpec {
  return { name: 'peer-urls', type: 'string', usage: `${what}, comma-separated` }
}

/** Returns the URLs of `--peer-urls`. @throws ExitError if the flag is empty */
function peerUrlsOf(flags: FlagSet): string[] {
  const text = flags.text('peer-urls')
  if (text === '') throw badArguments('member peer urls not provided')
  return text.split(',')
}

interface ChangeResponse {
  readonly header: etcdserverpb.ResponseHeader | undefined
}

/** A membership change. The simple format is `Member ID CHANGE cluster CLUSTER-ID`, followed by `more`. */
function changeViews(
  { hex }: Session,
  codec: AnyCodec,
  response: ChangeResponse,
  { memberId, change, more = '' }: { memberId: bigint; change: string; more?: string },
): Views {
  const clusterId = response.header?.clusterId ?? 0n
  return {
    ...memberViews(codec, response, hex),
    simple: () => `Member ${padded(memberId)} ${change} cluster ${padded(clusterId)}\n${more}`,
  }
}

/** The JSON and protobuf formats of a response that lists members. With `hex`, JSON has hexadecimal IDs. */
function memberViews(
  codec: AnyCodec,
  response: object,
  hex: boolean,
): ReturnType<typeof messageViews<object>> {
  const views = messageViews(codec, response)
  return hex ? { ...views, json: () => `${messageJson(codec, response, hexId)}\n` } : views
}

/** Writes an ID as a hexadecimal string, as the other formats do. */
export function hexId(field: Field, value: unknown): string | undefined {
  const isId = field.name === 'ID' || field.name === 'cluster_id' || field.name === 'member_id'
  return isId && typeof value === 'bigint' ? `"${value.toString(16)}"` : undefined
}

/** Formats an ID like Go's `%16x`. */
function padded(id: bigint): string {
  return id.toString(16).padStart(16)
}

export const member: Command = {
  name: 'member',
  use: 'member <subcommand>',
  short: 'Manages cluster membership',
  commands: [
    ...entriesOf(add, remove, update, list, promote),
    { name: 'leave', isNewer: true, load: async () => (await import('./member-leave.ts')).leave },
  ],
}
