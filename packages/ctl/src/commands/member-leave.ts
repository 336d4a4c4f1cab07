import { ApiError, type ErrorReason, type etcdserverpb, hexId, milliseconds } from '@etcd-ts/api'
import { type Client, RpcError } from '@etcd-ts/client'
import { Code } from '@etcd-ts/grpc/call'
import { systemClock } from '@etcd-ts/platform/clock'
import { printable } from '@etcd-ts/platform/terminal'
import type { Command, Invocation } from '../cli/command.ts'
import { callErrorText } from '../connection/call-error.ts'
import { logLine } from '../connection/environment.ts'
import { type Session, openSession } from '../connection/session.ts'
import { ExitCode, ExitError, badArguments } from '../process/exit.ts'

type Member = etcdserverpb.Member

const NOTHING = 'No member has to leave\n'
const RETRY_EVERY_MS = 500
/** A member that waits to join has tried again within this time. */
const JOIN_MS = 4000
const DENIED = new Set<ErrorReason | undefined>([
  'permissionDenied',
  'userEmpty',
  'userNotFound',
  'authFailed',
])

export const leave: Command = {
  name: 'leave',
  use: 'leave [<memberName>...] [options]',
  argumentsMax: Infinity,
  short: 'Removes members by name, one at a time, after transferring leadership',
  long: [
    'Changes nothing unless a majority of the voters that stay is healthy at their advertised client URLs. A name that',
    'is not a member is skipped, so the command can be repeated. Names may also be comma-separated. A member that has',
    'never started goes by the first label of its peer host name.',
    '',
    'With --initial-cluster-state=auto, a member that has left stays out until --undo or --except names it.',
  ].join('\n'),
  flags: [
    { name: 'except', type: 'strings', usage: 'members that stay; without arguments, all others leave' },
    { name: 'undo', type: 'bool', usage: 'let the named members join again' },
    {
      name: 'wait',
      type: 'duration',
      default: '1m',
      usage: 'how long to retry while the cluster rejects a change',
    },
  ],
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, flags, io } = invocation
  const names = args.flatMap((arg) => arg.split(',')).map((name) => name.trim())
  const except = flags.texts('except').map((name) => name.trim())
  const given = [...names, ...except]
  if (given.length === 0 || given.includes('') || (flags.changed('except') && except.length === 0))
    throw badArguments('member name not provided')
  const leaves = (name: string): boolean =>
    !except.includes(name) && (names.length === 0 || names.includes(name))
  if (flags.bool('undo')) {
    const session = await openSession(invocation)
    if (!(await setWanted(await session.connect(), session, given, true)))
      throw new ExitError(
        ExitCode.Error,
        'this cluster does not record who has left; start the members with empty data directories',
      )
    return io.out(`${printable(given.join(', '))} may join again\n`)
  }
  if (names.length > 0 && !names.some(leaves)) {
    // A hook that removes nobody must pass while the cluster is down.
    try {
      const session = await openSession(invocation)
      const client = await session.connect(undefined, { warns: false, defersLogin: true })
      if (!(await setWanted(client, session, except, true)) && except.some((name) => !names.includes(name)))
        logLine(
          io,
          'info',
          'this cluster does not record who has left; such members return only with empty data directories',
          {},
        )
    } catch (error) {
      logLine(io, 'warn', 'members that have left stay out; repeat this when the cluster is up', {
        error: callErrorText(error),
      })
    }
    return io.out(NOTHING)
  }

  const session = await openSession(invocation)
  let client = await session.connect()
  for (let isFirst = true; ; isFirst = false) {
    const { members } = await client.cluster.memberList({ linearizable: true }, session)
    const leaving = members.filter((member) => leaves(nameOf(member)))
    const plan =
      leaving.length > 0
        ? await planFor(session, members, leaving, names.length === 0 ? except : [])
        : undefined
    // The given endpoints may be among those that leave.
    if (plan !== undefined)
      client = await session.connect(
        plan.successors.map(({ ID }) => plan.healthy.get(ID)!),
        { warns: false },
      )
    else if (!isFirst) return
    // First, so that a member that is waiting to join does not take the place of one that leaves.
    const isRecorded = await setWanted(
      client,
      session,
      [...names.filter(leaves), ...leaving.map(nameOf)],
      false,
    )
    if (isRecorded) await setWanted(client, session, except, true)
    if (plan === undefined) io.out(NOTHING)
    else await remove(invocation, session, client, plan)
    const mayHaveWaiters = (!isRecorded || names.length === 0) && leaving.some(({ isLearner }) => isLearner)
    if (mayHaveWaiters) await systemClock.sleep(JOIN_MS)
  }
}

/** @returns false if the cluster keeps no such records */
async function setWanted(
  client: Client,
  session: Session,
  names: readonly string[],
  wanted: boolean,
): Promise<boolean> {
  const setThrough = async ({ cluster }: Client): Promise<boolean> => {
    try {
      for (const name of new Set(names))
        if (!(await cluster.setWanted({ name, wanted }, session)).recorded) return false
      return true
    } catch (error) {
      if (error instanceof RpcError && error.code === Code.Unimplemented) return false
      throw error
    }
  }
  if (await setThrough(client)) return true
  // That member may run etcd, or may not have been started with `auto`.
  const { members } = await client.cluster.memberList({}, session)
  for (const url of (await healthyUrls(session, members)).values())
    if (await setThrough(await session.connect([url], { warns: false }))) return true
  return false
}

interface Plan {
  readonly leaving: readonly Member[]
  /** The healthy voters that stay. */
  readonly successors: readonly Member[]
  /** @see healthyUrls */
  readonly healthy: ReadonlyMap<bigint, string>
}

/** @param required names that must be members @throws ExitError if the members cannot leave safely */
async function planFor(
  session: Session,
  members: readonly Member[],
  leaving: readonly Member[],
  required: readonly string[],
): Promise<Plan> {
  const voters = members.filter(({ isLearner }) => !isLearner)
  const staying = voters.filter((member) => !leaving.includes(member))
  if (staying.length === 0) throw new ExitError(ExitCode.Error, 'no voting member would stay')
  // A misspelt name would remove the member that it was meant to keep.
  const unknown = required.filter((name) => !members.some((member) => nameOf(member) === name))
  if (unknown.length > 0)
    throw new ExitError(
      ExitCode.Error,
      `not a member, but named in --except: ${printable(unknown.join(', '))}`,
    )
  const healthy = await healthyUrls(session, voters)
  const successors = staying.filter(({ ID }) => healthy.has(ID))
  if (successors.length <= staying.length / 2) {
    const down = staying
      .filter(({ ID }) => !healthy.has(ID))
      .map(nameOf)
      .sort()
    throw new ExitError(
      ExitCode.Error,
      `the members that stay would have no quorum; unhealthy: ${printable(down.join(', '))}`,
    )
  }
  return { leaving, successors, healthy }
}

async function remove(
  invocation: Invocation,
  session: Session,
  lasting: Client,
  { leaving, successors, healthy }: Plan,
): Promise<void> {
  const { io } = invocation
  // With the unhealthy ones gone first, every membership on the way has a quorum too.
  for (const member of leaving.toSorted((a, b) => Number(healthy.has(a.ID)) - Number(healthy.has(b.ID)))) {
    await retry(invocation, member, async (attempt) => {
      const successor = successors[attempt % successors.length]!
      const { leader } = await lasting.maintenance.status(healthy.get(successor.ID)!, session)
      if (healthy.has(leader) && leaving.some(({ ID }) => ID === leader)) {
        await lasting.maintenance.moveLeader(healthy.get(leader)!, successor.ID, session)
        io.out(`Leadership transferred to ${printable(nameOf(successor))}\n`)
      }
      await removeIfPresent(lasting, session, member)
    })
    io.out(`Member ${printable(nameOf(member))} (${hexId(member.ID)}) left the cluster\n`)
  }
}

/** The cluster learns a name only when the member starts. In a StatefulSet, the host name begins with it. */
function nameOf({ name, peerURLs: [url = ''] }: Member): string {
  return name || (/\/\/([a-z][^.:]*)/i.exec(url)?.[1] ?? url)
}

/** Maps the ID of each member that serves a linearizable read to the URL at which it does. */
async function healthyUrls(session: Session, members: readonly Member[]): Promise<Map<bigint, string>> {
  const healthy = new Map<bigint, string>()
  const probe = async (memberId: bigint, url: string): Promise<void> => {
    const client = await session.connect([url], { warns: false, defersLogin: true })
    const { header } = await client.cluster
      .memberList({ linearizable: true }, session)
      .finally(() => client.close())
    // An address such as 0.0.0.0 may lead to another member.
    if (header?.memberId === memberId) healthy.set(memberId, url)
  }
  await Promise.allSettled(members.flatMap(({ ID, clientURLs }) => clientURLs.map((url) => probe(ID, url))))
  return healthy
}

async function removeIfPresent({ cluster }: Client, session: Session, { ID }: Member): Promise<void> {
  const { members } = await cluster.memberList({ linearizable: true }, session)
  if (members.some((member) => member.ID === ID)) await cluster.memberRemove({ ID }, session)
}

/** Waits out elections, and the five seconds of `unhealthy cluster` after a member has connected. */
async function retry(
  { flags, io }: Invocation,
  member: Member,
  step: (attempt: number) => Promise<void>,
): Promise<void> {
  const endMs = performance.now() + milliseconds(flags.integer('wait'))
  for (let attempt = 0, logged = ''; ; attempt++) {
    try {
      return await step(attempt)
    } catch (error) {
      if (!(error instanceof ApiError) || DENIED.has(error.reason) || performance.now() >= endMs) throw error
      const text = callErrorText(error)
      if (text !== logged)
        logLine(io, 'info', 'waiting to remove a member', { member: nameOf(member), error: text })
      logged = text
      await systemClock.sleep(RETRY_EVERY_MS)
    }
  }
}
