/**
 * Crashes during a snapshot transfer between simulated members: the sender at any time, and the receiver at any I/O
 * call, with or without a power loss.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SeededRandom, type SimEnd, count, firstSeed } from '@etcd-ts/testkit'
import { ClusterSimulation } from './cluster-simulation-run.ts'
import type { Node } from './sim-node.ts'

const SNAP_DIR = '/data/member/snap'
const pointCount = count({ ci: 2, local: 2, long: 10 })

type Role = 'sender' | 'receiver'
type Format = 'rows' | 'bbolt'

interface Situation {
  readonly simulation: ClusterSimulation
  readonly sender: Node
  readonly receiver: Node
}

/** The leader is about to send a snapshot to a follower that was cut off. */
async function situation(format: Format): Promise<Situation> {
  const simulation = new ClusterSimulation(firstSeed, {
    members: 3,
    features: format === 'bbolt' ? ['finestSlices', 'bboltSnapshots'] : ['finestSlices'],
    flags: [
      '--snapshot-count=10',
      '--snapshot-catchup-entries=1',
      '--max-snapshots=1',
      '--max-wals=1',
      // Otherwise the follower would depose the sender when it returns.
      '--pre-vote=true',
      '--backend-batch-interval=20ms',
    ],
  })
  simulation.cluster.found()
  await simulation.cluster.until('a cluster', () => simulation.cluster.isOne())
  await simulation.write(5)
  const sender = simulation.cluster.leader
  const receiver = simulation.cluster.nodes.find((node) => node !== sender)
  assert.ok(sender !== undefined && receiver !== undefined)
  const { cluster } = simulation
  cluster.network.disconnect(receiver)
  // Until a quorum check has missed the follower, the leader would begin to send it an earlier snapshot.
  await cluster.pass(3 * receiver.parts.electionTimeoutMs)
  await simulation.write(50)
  await cluster.pass(500)
  // The transfer waits, so that no crash point is spent on the time that the members take to reconnect.
  const { transport } = sender.parts
  const send = transport.sendSnapshot.bind(transport)
  const waiting: (() => void)[] = []
  transport.sendSnapshot = (...args) => new Promise((resolve) => waiting.push(() => resolve(send(...args))))
  cluster.network.heal()
  await cluster.until('a transfer', () => waiting.length > 0)
  cluster.network.setLinks({ delayMinMs: 1, delayMaxMs: 5 })
  transport.sendSnapshot = send
  for (const begin of waiting) begin()
  return { simulation, sender, receiver }
}

const isInstalled = ({ simulation }: Situation): boolean =>
  simulation.cluster.journal.some((line) => line.includes('applied snapshot'))

/** The time until the snapshot is installed and the cluster at rest, and the receiver's calls to the outside until then. */
async function undisturbed(format: Format): Promise<{ ms: number; calls: number }> {
  const calm = await situation(format)
  const { simulation, receiver } = calm
  const { process } = receiver
  const before = { ms: simulation.cluster.clock.monotonicMs(), calls: process?.calls ?? 0 }
  await simulation.cluster.until('an installed snapshot', () => isInstalled(calm))
  await simulation.cluster.until('one state', () => simulation.cluster.isOne())
  const ms = simulation.cluster.clock.monotonicMs() - before.ms
  await simulation.cluster.pass(200)
  return { ms, calls: (process?.calls ?? 0) - before.calls }
}

/** @param point the millisecond (sender) or call to the outside (receiver) at which the member crashes */
async function survive(role: Role, format: Format, point: number, how: SimEnd): Promise<boolean> {
  const disturbed = await situation(format)
  const { simulation } = disturbed
  const node = disturbed[role]
  const { process } = node
  if (role === 'receiver') process?.dieAtCall(process.calls + point)
  else process?.clock.setTimer(point, () => process.die())
  await simulation.cluster.until('the end of the process', () => !node.isUp)
  const wasInstalled = isInstalled(disturbed)
  simulation.cluster.end(node, how)
  await simulation.cluster.pass(500)
  simulation.cluster.start(node)
  await simulation.recover()
  await simulation.write(15)
  await simulation.cluster.pass(1000)
  // After one more start, the interrupted transfer has left no files behind.
  node.process?.die()
  simulation.cluster.end(node, 'powerLoss')
  simulation.cluster.start(node)
  await simulation.recover()
  const files = node.process?.look((disk) => disk.list(SNAP_DIR)) ?? []
  assert.deepEqual(
    files.filter((name) => name.startsWith('tmp') || name.endsWith('.snap.db')),
    [],
  )
  await simulation.cluster.close()
  return wasInstalled
}

for (const { name, role, format } of [
  { name: 'the sender of a snapshot may crash at any moment', role: 'sender', format: 'rows' },
  {
    name: 'the receiver of a snapshot may crash at any call to the outside',
    role: 'receiver',
    format: 'rows',
  },
  {
    name: "the receiver of a snapshot in etcd's format may crash at any call to the outside",
    role: 'receiver',
    format: 'bbolt',
  },
] satisfies { name: string; role: Role; format: Format }[]) {
  void test(`${name} (seed ${firstSeed})`, async (context) => {
    const { ms, calls } = await undisturbed(format)
    const total = role === 'sender' ? Math.ceil(ms) : calls
    const random = new SeededRandom(firstSeed)
    const every = Array.from({ length: total }, (_, i) => i + 1)
    const points = every.filter((point) => point === 1 || random.below(total) < pointCount)
    let early = 0
    for (const point of points) {
      for (const how of ['kill', 'powerLoss'] satisfies SimEnd[]) {
        try {
          if (!(await survive(role, format, point, how))) early++
        } catch (error) {
          throw new Error(`${how} at ${point} of the ${role}`, { cause: error })
        }
      }
    }
    context.diagnostic(`${points.length} of ${total} tried, ${early} ends before the snapshot was installed`)
    assert.ok(early > 0)
  })
}
