// What clients, operators and faults do to a cluster.
import { raftpb } from '@etcd-ts/api'
import { type Cluster, changeEntry } from './cluster.ts'
import type { Entry } from './core.ts'
import { withoutTail } from './disk.ts'
import type { Member } from './member.ts'

export type Event = (cluster: Cluster, member: Member) => void
export type Weighted = readonly (readonly [weight: number, event: Event])[]

const { ConfChangeAddNode, ConfChangeAddLearnerNode, ConfChangeRemoveNode, ConfChangeUpdateNode } =
  raftpb.ConfChangeType

/** The events of every phase, with their weights. */
export const ordinaryEvents: Weighted = [
  [12, (cluster, member) => propose(cluster, member, () => put(cluster))],
  [
    4,
    (cluster, member) =>
      propose(cluster, member, () => (cluster.random.chance(0.8) ? change(cluster, member) : put(cluster))),
  ],
  [5, ({ random }, { pair }) => pair.call('readIndex', Uint8Array.of(random.below(6)))],
  [3, (_, member) => member.compact()],
  [2, reportSnapshot],
  [2, restart],
  [1, query],
  [0.2, (_, member) => member.pack()],
]

/** Each stormy phase has some of these. */
export const disruptions: Weighted = [
  [2, crash],
  [2, loseEntries],
  [3, ({ network }) => network.releaseDelayed()],
  [2, (_, { pair }) => pair.call('campaign')],
  [3, (cluster, { pair }) => pair.call('transferLeadership', anyId(cluster))],
  [2, stepDown],
  [2, ({ random }, { pair }) => pair.setReluctant(random.chance(0.5))],
  [3, (_, { pair }) => pair.call('postponeQuorumCheck')],
  [3, (cluster, { pair }) => pair.call('reportUnreachable', anyId(cluster))],
  [2, (cluster) => cluster.random.pick(cluster.running).pair.call('reportGone', anyId(cluster))],
  [1, (cluster, { pair }) => pair.call('reportSnapshot', anyId(cluster), cluster.random.chance(0.5))],
  [1, sendSnapshot],
]

function anyId({ random, running, stopped }: Cluster): bigint {
  return random.pick([...running, ...stopped]).id
}

function propose({ random, coverage }: Cluster, { pair }: Member, entry: () => Entry): void {
  const isAccepted = pair.call('propose', Array.from({ length: random.pick([1, 1, 1, 2, 5]) }, entry))
  coverage.count(
    `${isAccepted ? 'accepted' : 'dropped'} proposal on a ${pair.state.role === 'leader' ? 'leader' : 'follower'}`,
  )
}

function put({ random, step }: Cluster): Entry {
  const data = new Uint8Array(random.chance(0.05) ? 200 : random.pick([0, 1, 10, 10, 20, 40])).fill(step)
  return { type: raftpb.EntryType.EntryNormal, term: 0, index: 0, data }
}

function change(cluster: Cluster, { pair }: Member): Entry {
  const { random } = cluster
  const [learner = anyId(cluster)] = pair.state.learners
  return random.weighted<() => Entry>([
    [2, () => changeEntry(ConfChangeAddNode, cluster.unusedId())],
    [3, () => changeEntry(ConfChangeAddLearnerNode, cluster.unusedId())],
    [3, () => changeEntry(ConfChangeAddNode, learner)],
    [3, () => changeEntry(ConfChangeRemoveNode, anyId(cluster))],
    [1, () => changeEntry(ConfChangeUpdateNode, anyId(cluster))],
  ])()
}

function query(cluster: Cluster, { pair }: Member): void {
  const { random, coverage } = cluster
  const { term, firstIndex, lastIndex } = pair.state
  if (pair.call('isConfirmedBy', anyId(cluster), term - random.pick([0, 0, 1])))
    coverage.count('confirmation')
  const index = random.between(Math.max(firstIndex - 2, 0), lastIndex + 1)
  pair.callLog('termAt', index)
  pair.callLog('has', index, random.between(Math.max(term - 1, 0), term))
  if (index >= firstIndex && index <= lastIndex)
    pair.callLog('read', index, random.between(index, lastIndex), random.pick([undefined, 1, 60]))
}

function reportSnapshot({ random, network, running }: Cluster): void {
  for (const { from, to } of network.snapshots.splice(0))
    running.find(({ id }) => id === from)?.pair.call('reportSnapshot', to, random.chance(0.7))
}

/** The server's repair sends snapshots that Raft has not asked for. */
function sendSnapshot(cluster: Cluster, member: Member): void {
  const { id: from, machine, pair } = member
  const to = anyId(cluster)
  if (pair.state.role !== 'leader' || to === from || machine.index === 0) return
  const message = raftpb.Message.create({ type: raftpb.MessageType.MsgSnap, from, to, term: pair.state.term })
  cluster.network.send(from, member.withState(message))
}

function stepDown(cluster: Cluster, { id, pair }: Member): void {
  const successor = anyId(cluster)
  if (successor === id) return
  if (pair.state.role === 'leader') cluster.coverage.count('step down')
  pair.call('stepDown', successor)
}

export function crash({ random, running, stopped }: Cluster, member: Member): void {
  member.crash()
  if (running.length === 1 || random.chance(0.4)) return member.start()
  stopped.push(...running.splice(running.indexOf(member), 1))
  for (const other of running) if (random.chance(0.8)) other.pair.call('reportGone', member.id)
}

/** Starts a stopped member. A removed one exits sooner or later. */
function restart(cluster: Cluster): void {
  const { random, running, stopped, removed } = cluster
  const at = stopped.findIndex(({ id }) => !removed.has(id))
  if (at >= 0) {
    running.push(...stopped.splice(at, 1))
    running.at(-1)!.start()
  }
  const leaving = running.find(({ id }) => removed.has(id))
  if (leaving !== undefined && random.chance(0.3)) crash(cluster, leaving)
}

/** Raft survives this only for entries that all others have, so it happens at most once. */
function loseEntries(cluster: Cluster, member: Member): void {
  const { random, running, stopped, coverage } = cluster
  if (cluster.hasLostEntries || stopped.length > 0 || member.pair.state.voters.length < 3) return
  const { entries, snapshot } = member.disk
  const lost = entries.slice(-random.between(1, 4))
  const isKept = lost.some(
    ({ type, index }) => type !== raftpb.EntryType.EntryNormal || index <= (snapshot?.index ?? 0),
  )
  if (lost.length === 0 || isKept || running.some(({ machine }) => machine.index < lost.at(-1)!.index)) return
  cluster.hasLostEntries = true
  coverage.count('lost entries')
  member.disk = withoutTail(member.disk, lost[0]!.index - 1)
  member.start()
}
