/** The faults and operator actions of the cluster simulation. */
import { etcdserverpb } from '@etcd-ts/api'
import { Code } from '@etcd-ts/grpc'
import type { SimFaults } from '@etcd-ts/testkit'
import { type SimCluster, WAL_DIR } from './sim-cluster.ts'
import type { Node } from './sim-node.ts'

const { MemberAdd, MemberPromote, MemberRemove, MemberUpdate } = etcdserverpb.ClusterService
const { MoveLeader } = etcdserverpb.MaintenanceService

export const troubleFeatures = [
  'crashes',
  'partitions',
  'lossyLinks',
  'pauses',
  'slowMembers',
  'slowEntries',
  'leaderMoves',
  'membership',
  'diskFaults',
] as const
type Trouble = (typeof troubleFeatures)[number]

export interface DisturbOptions {
  /** The enabled `troubleFeatures`. */
  readonly features?: ReadonlySet<string>
  /** The longest time between two events. */
  readonly paceMs?: number
  /** Further events, with their weights. */
  readonly more?: readonly [number, () => void][]
}

const USUAL: ReadonlySet<Trouble> = new Set(['crashes', 'partitions', 'lossyLinks', 'pauses', 'leaderMoves'])
const MEMBERS_MAX = 5

/** Injects faults for `ms`. The cluster's `rejoin` heals those that remain. */
export async function disturb(
  cluster: SimCluster,
  ms: number,
  { features = USUAL, paceMs = 1500, more = [] }: DisturbOptions = {},
): Promise<void> {
  const { random, network, clock } = cluster
  const isLossy = features.has('lossyLinks')
  network.setLinks({
    delayMinMs: 0,
    delayMaxMs: random.pick([1, 5, paceMs / 40]),
    lossProbability: isLossy ? random.pick([0, 0.01, 0.1]) : 0,
  })
  const weight = (feature: Trouble, choices: readonly number[]): number =>
    features.has(feature) ? random.pick(choices) : 0
  const events: [number, () => void][] = [
    [weight('crashes', [1, 4]), () => crashSome(cluster)],
    [weight('partitions', [1, 4]), () => cutSome(cluster)],
    [weight('lossyLinks', [1, 2]), () => resetConnections(cluster, random.pick(cluster.nodes))],
    [weight('pauses', [1, 2]), () => pauseOne(cluster, paceMs)],
    [weight('slowMembers', [2, 4]), () => slowDownOne(cluster)],
    [weight('slowEntries', [1, 3]), () => holdEntries(cluster, paceMs)],
    [weight('leaderMoves', [1]), () => moveLeader(cluster)],
    [weight('membership', [4, 12]), () => changeMembers(cluster)],
    [weight('diskFaults', [2, 4]), () => blockDisk(cluster)],
    [4, () => startSome(cluster)],
    [features.has('partitions') || features.has('pauses') ? 3 : 0, () => network.heal()],
    ...more,
  ]
  const untilMs = clock.monotonicMs() + ms
  while (clock.monotonicMs() < untilMs) {
    await cluster.pass(random.between(paceMs / 30, paceMs))
    random.weighted(events)()
  }
}

function crashSome({ random, up }: SimCluster): void {
  if (random.chance(0.08)) {
    for (const node of up) node.process?.die()
    return
  }
  const process = up.length === 0 ? undefined : random.pick(up).process
  // Crash either between two I/O calls, or during one of the next few.
  if (random.chance(0.4)) process?.die()
  else process?.dieAtCall(process.calls + random.between(1, 40))
}

function startSome(cluster: SimCluster): void {
  for (const node of cluster.nodes) if (cluster.random.chance(0.7)) cluster.restart(node)
}

/** TCP repeats lost packets, so a message is lost only with its connection. */
function resetConnections(cluster: SimCluster, node: Node): void {
  cluster.note(`the connections of ${node.name} are reset`)
  cluster.network.resetConnections(node)
}

/** Partitions the members until the network is healed. */
export function cutSome(cluster: SimCluster): void {
  const { random, network, leader } = cluster
  const addresses = cluster.nodes.map(({ address }) => address)
  const node = leader !== undefined && random.chance(0.4) ? leader : random.pick(cluster.nodes)
  const alone = node.address
  // A follower that stays connected gets its entries late, and never needs a snapshot.
  if (random.chance(0.5)) resetConnections(cluster, node)
  const others = addresses.filter((address) => address !== alone)
  switch (random.below(4)) {
    case 0:
      cluster.note(`${alone} is cut off`)
      network.partition([alone], others)
      break
    case 1:
      cluster.note(`${alone} is not heard`)
      for (const other of others) network.cut(alone, other)
      break
    case 2:
      cluster.note(`${alone} does not hear`)
      for (const other of others) network.cut(other, alone)
      break
    default: {
      const half = addresses.filter(() => random.chance(0.5))
      cluster.note(`${half.join(' ')} are cut off`)
      network.partition(
        half,
        addresses.filter((address) => !half.includes(address)),
      )
    }
  }
}

/** Pauses a member for about as long as its peers' timeout, or longer. Its connections may break in that time. */
function pauseOne(cluster: SimCluster, paceMs: number): void {
  const { random, leader, serving, network } = cluster
  if (serving.length === 0) return
  const { name, address, process } =
    leader !== undefined && random.chance(0.4) ? leader : random.pick(serving)
  cluster.note(`${name} is paused`)
  process?.pause()
  if (random.chance(0.5)) for (const other of cluster.nodes) network.cut(other.address, address)
  cluster.clock.setTimer(random.between(100, 3 * paceMs), () => process?.resume())
}

/**
 * Changes the duration of a member's event-loop iterations. A slow member applies entries long after they were
 * committed.
 */
function slowDownOne(cluster: SimCluster): void {
  const { random, up } = cluster
  if (up.length === 0) return
  const { name, process } = random.pick(up)
  if (process === undefined) return
  process.turnMsMax = random.pick([0.2, 2, 10, 40])
  cluster.note(`turns of ${name} take up to ${process.turnMsMax} ms`)
}

/**
 * Blocks a member's apply loop, as a very large entry would. The member may also be partitioned for part of that
 * time.
 */
function holdEntries(cluster: SimCluster, paceMs: number): void {
  const { random, serving, network, clock } = cluster
  const ready = serving.filter(({ isReady }) => isReady)
  if (ready.length === 0) return
  const node = random.pick(ready)
  const { name, address, loop, parts } = node
  const holdMs = random.between(2 * paceMs, 12 * paceMs)
  cluster.note(`${name} applies nothing for ${holdMs} ms`)
  void loop.betweenEntries(async () => void (await parts.clock.sleep(holdMs)))
  if (random.chance(0.25)) return
  clock.setTimer(random.below(holdMs / 3), () => {
    for (const other of cluster.nodes) network.cut(other.address, address)
    if (random.chance(0.5)) resetConnections(cluster, node)
  })
  clock.setTimer(holdMs * 0.6, () => network.heal())
}

/**
 * Stalls the syncs of one member, or fills its disk, for longer than an election. The WAL may have a disk of its own.
 * Half of these faults end in a crash, when the member is furthest ahead of its disk.
 */
function blockDisk(cluster: SimCluster): void {
  const { random, serving, clock } = cluster
  const healthy = serving.filter(({ isReady, diskFault }) => isReady && diskFault === undefined)
  if (healthy.length === 0) return
  const node = random.pick(healthy)
  const durationMs = node.parts.electionTimeoutMs * random.between(2, 4)
  const untilMs = clock.monotonicMs() + durationMs
  const [isFull, isOnlyWal] = [random.chance(0.4), random.chance(0.6)]
  cluster.note(
    `the ${isOnlyWal ? 'WAL' : 'disk'} of ${node.name} is ${isFull ? 'full' : 'stalled'} for ${durationMs} ms`,
  )
  const fault: SimFaults = ({ operation, path }) => {
    if (isOnlyWal && !path.startsWith(WAL_DIR)) return undefined
    if (isFull)
      return /write|commit|rename/.test(operation)
        ? { code: 'ENOSPC', doneBytes: random.below(100) }
        : undefined
    return /sync|commit/.test(operation) ? { latencyMs: untilMs + 1 - clock.monotonicMs() } : undefined
  }
  node.diskFault = fault
  clock.setTimer(durationMs, () => {
    if (node.diskFault !== fault) return
    node.diskFault = undefined
    if (random.chance(0.5)) node.process?.die()
  })
}

/** Asks the leader, if there is one, to hand over to a random member. */
export function moveLeader(cluster: SimCluster): void {
  const { leader, random } = cluster
  const members = cluster.members()
  if (leader === undefined || members.length === 0) return
  void operate(
    cluster,
    leader,
    MoveLeader.path,
    MoveLeader.request.encode({ targetID: random.pick(members).id }),
  )
}

function changeMembers(cluster: SimCluster): void {
  const { random, serving } = cluster
  const members = cluster.members()
  if (serving.length === 0 || members.length === 0) return
  const node = random.pick(serving)
  const learner = members.find(({ isLearner }) => isLearner)
  const { id, peerUrls, isLearner } = random.pick(members)
  const remove = async (): Promise<void> => {
    const request = MemberRemove.request.encode({ ID: id })
    if (await operate(cluster, node, MemberRemove.path, request)) cluster.removedIds.add(id)
  }
  const promote = (): Promise<boolean> =>
    operate(cluster, node, MemberPromote.path, MemberPromote.request.encode({ ID: learner?.id }))
  const update = (): Promise<boolean> =>
    operate(
      cluster,
      node,
      MemberUpdate.path,
      MemberUpdate.request.encode({ ID: id, peerURLs: [...peerUrls] }),
    )
  // With two voters, the remaining one may not have applied the removal by the time the other exits.
  const mayRemove = isLearner || members.filter((member) => !member.isLearner).length > 2
  void random.weighted<() => Promise<unknown>>([
    [members.length < MEMBERS_MAX ? 3 : 0, () => addMember(cluster, node)],
    [mayRemove ? 2 : 0, remove],
    [learner !== undefined ? 6 : 0, promote],
    [1, update],
  ])()
}

/** Adds a member and starts it. Most learners are promoted as soon as they have caught up. */
async function addMember(cluster: SimCluster, node: Node): Promise<void> {
  const { random, clock } = cluster
  const added = cluster.addNode()
  const isLearner = random.chance(0.7)
  const request = MemberAdd.request.encode({ peerURLs: [added.peerUrl], isLearner })
  if (!(await operate(cluster, node, MemberAdd.path, request))) return
  cluster.restart(added)
  for (let tries = isLearner ? random.pick([0, 6, 6]) : 0; tries > 0; tries--) {
    await clock.sleep(50)
    const ID = added.running?.member.id
    if (await operate(cluster, node, MemberPromote.path, MemberPromote.request.encode({ ID }))) return
  }
}

/** Sends an operator's request. @returns whether it succeeded */
async function operate(cluster: SimCluster, node: Node, path: string, request: Uint8Array): Promise<boolean> {
  const reply = await node.running?.call(path, request)
  if (reply !== undefined) cluster.note(`${node.name} ${path} ${reply.status.code} ${reply.status.message}`)
  return reply?.status.code === Code.Ok
}
