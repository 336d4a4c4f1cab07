/** A cluster for tests: real members in this process, and the faults that a program must survive. */
import { type Clock, Etcd } from '@etcd-ts/client'
import { expireLeases, raiseNoSpaceAlarm, compact, clearNoSpaceAlarm } from './cluster-faults.ts'
import { ClusterLinks } from './cluster-links.ts'
import { type ClusterMember, EmbeddedClusterMember } from './cluster-member.ts'
import { realTime, SimulatedTime } from './cluster-time.ts'
import type { MemberParts } from '../member/parts.ts'
import type { MemberOptions } from './start-member.ts'
import { makeTemporaryDirectory } from './temporary-directory.ts'

/** Options of every member, beside those that the cluster settles itself. */
export interface ClusterOptions extends Omit<
  MemberOptions,
  'name' | 'dataDir' | 'walDir' | 'initialCluster' | 'listenClientUrls' | 'listenPeerUrls' | 'signal'
> {
  /** Default: 3. */
  readonly members?: number | undefined
  /** `simulated`: time stands still until `advance` lets it pass. Default: `real` */
  readonly time?: 'real' | 'simulated' | undefined
}

export interface TestCluster {
  readonly members: readonly ClusterMember[]
  /** The member that leads; undefined while there is none. */
  readonly leader: ClusterMember | undefined
  /** The client URLs of all members. */
  readonly endpoints: readonly string[]
  /** The time of the members and of `client()`: `new Etcd({ endpoints, clock })` is a client that goes by it, too. */
  readonly clock: Clock
  /** A new client that goes on at another member when one fails. It ends with the cluster. */
  client(): Etcd
  /**
   * Lets simulated time pass, with everything that happens meanwhile: elections, renewals, leases that expire.
   *
   * @throws Error when the time is real
   */
  advance(ms: number): Promise<void>
  /** Cuts the connections between members of different groups, given by their places in `members`, until `heal`. */
  partition(...groups: readonly (readonly number[])[]): void
  heal(): void
  /** Ends all leases, as if nobody had renewed them in time: their keys are deleted, and their owners find out. */
  expireLeases(): Promise<void>
  /** Signs all users out, as if their tokens had not been used for long: clients have to sign in again. */
  expireTokens(): void
  /** Forgets all history up to now: who has missed changes cannot read them any more. */
  compact(): Promise<void>
  /** Lets all writes but deletions fail with `noSpace`, as when a database has reached its quota, until `makeRoom`. */
  raiseNoSpaceAlarm(): Promise<void>
  /** Clears the NOSPACE alarms of all members. */
  clearNoSpaceAlarm(): Promise<void>
  /** Alias of `raiseNoSpaceAlarm`. */
  fillUp(): Promise<void>
  /** Alias of `clearNoSpaceAlarm`. */
  makeRoom(): Promise<void>
  /** Ends clients and members, and removes their data. */
  close(): Promise<void>
  [Symbol.asyncDispose](): Promise<void>
}

/** Shorter than etcd's, so that a test need not wait a second for a new leader, and long enough for a busy machine. */
const TIMINGS = { heartbeatInterval: 50, electionTimeout: 500 }

/**
 * Starts a cluster whose members run in this process.
 *
 * ```ts
 * const cluster = await startCluster({ members: 3 })
 * const etcd = cluster.client()
 * await cluster.members[0].kill()
 * await etcd.put('/still', 'there')
 * await cluster.close()
 * ```
 *
 * @returns it once every member answers
 */
export async function startCluster({
  members: count = 3,
  time: kind = 'real',
  ...options
}: ClusterOptions = {}): Promise<TestCluster> {
  if (!Number.isInteger(count) || count < 1)
    throw new RangeError(`a cluster has 1 member or more, not ${count}`)
  if (kind !== 'real' && kind !== 'simulated')
    throw new TypeError(`time is 'real' or 'simulated', not ${JSON.stringify(kind)}`)
  const time = kind === 'real' ? realTime : new SimulatedTime()
  const directory = await makeTemporaryDirectory()
  const links = new ClusterLinks(count)
  const clients: Etcd[] = []
  const connect = (endpoints: readonly string[]): Etcd => {
    const client = new Etcd(kind === 'real' ? endpoints : { endpoints, clock: time.clock })
    clients.push(client)
    return client
  }
  const context = { directory: directory.path, options: { ...TIMINGS, ...options }, links, time, connect }
  const members = Array.from({ length: count }, (_, index) => new EmbeddedClusterMember(index, context))
  const closeAll = async (): Promise<void> => {
    for (const member of members) member.resume()
    await time.during(Promise.all(clients.map((client) => client.close())))
    await Promise.all(members.map((member) => member.kill()))
    await directory.remove()
  }
  let closing: Promise<void> | undefined
  const close = (): Promise<void> => (closing ??= closeAll())
  try {
    await Promise.all(members.map((member) => member.start().catch((error: unknown) => links.giveUp(error))))
  } catch (error) {
    await close()
    throw error
  }
  const endpoints = members.flatMap((member) => member.endpoints)
  const leader = (): EmbeddedClusterMember | undefined =>
    members.find((member) => member.activeParts?.loop.isLeader === true)
  /** Has a member do something to the whole cluster. */
  const inject = (fault: (parts: MemberParts) => Promise<void>): Promise<void> => {
    const parts = (leader() ?? members.find((member) => member.activeParts !== undefined))?.activeParts
    if (parts === undefined) throw new Error('no member runs')
    return time.during(fault(parts))
  }
  return {
    members,
    get leader() {
      return leader()
    },
    endpoints,
    clock: time.clock,
    client: () => connect(endpoints),
    advance: (ms) => time.advance(ms),
    partition: (...groups) => links.partition(groups),
    heal: () => links.heal(),
    expireLeases: async () => inject(expireLeases),
    expireTokens: () => {
      for (const { activeParts } of members) activeParts?.tokens.clear()
    },
    compact: async () => inject(compact),
    raiseNoSpaceAlarm: async () => inject(raiseNoSpaceAlarm),
    clearNoSpaceAlarm: async () => inject(clearNoSpaceAlarm),
    fillUp: async () => inject(raiseNoSpaceAlarm),
    makeRoom: async () => inject(clearNoSpaceAlarm),
    close,
    [Symbol.asyncDispose]: close,
  }
}
