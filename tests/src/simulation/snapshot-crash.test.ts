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
const pointCount = count({ ci: 6, local: 2, long: 25 })

type Role = 'sender' | 'receiver'

interface Situation {
  readonly simulation: ClusterSimulation
  readonly sender: Node
  readonly receiver: Node
}

/** A follower has just restarted, and is so far behind that it needs a snapshot. */
async function situation(): Promise<Situation> {
  const simulation = new ClusterSimulation(firstSeed, {
    members: 3,
    features: ['finestSlices'],
    flags: [
      '--snapshot-count=10',
      '--snapshot-catchup-entries=1',
      '--max-snapshots=1',
      '--max-wals=1',
      '--backend-batch-interval=20ms',
    ],
  })
  simulation.cluster.found()
  await simulation.cluster.until('a cluster', () => simulation.cluster.isOne())
  await simulation.write(5)
  const sender = simulation.cluster.leader
  const receiver = simulation.cluster.nodes.find((node) => node !== sender)
  assert.ok(sender !== undefined && receiver !== undefined)
  const others = simulation.cluster.nodes.filter((node) => node !== receiver).map(({ address }) => address)
  simulation.cluster.network.partition([receiver.address], others)
  await simulation.write(50)
  await simulation.cluster.pass(2000)
  simulation.cluster.network.heal()
  return { simulation, sender, receiver }
}

const isInstalled = ({ simulation }: Situation): boolean =>
  simulation.cluster.journal.some((line) => line.includes('applied snapshot'))

/** The time until the snapshot is installed and the cluster at rest, and the receiver's calls to the outside until then. */
async function undisturbed(): Promise<{ ms: number; calls: number }> {
  const calm = await situation()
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
async function survive(role: Role, point: number, how: SimEnd): Promise<boolean> {
  const disturbed = await situation()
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
  return wasInstalled
}

for (const { name, role } of [
  { name: 'the sender of a snapshot may crash at any moment', role: 'sender' },
  { name: 'the receiver of a snapshot may crash at any call to the outside', role: 'receiver' },
] satisfies { name: string; role: Role }[]) {
  void test(`${name} (seed ${firstSeed})`, async (context) => {
    const { ms, calls } = await undisturbed()
    const total = role === 'sender' ? Math.ceil(ms) : calls
    const random = new SeededRandom(firstSeed)
    const every = Array.from({ length: total }, (_, i) => i + 1)
    const points = every.filter((point) => point === 1 || random.below(total) < pointCount)
    let early = 0
    for (const point of points) {
      for (const how of ['kill', 'powerLoss'] satisfies SimEnd[]) {
        try {
          if (!(await survive(role, point, how))) early++
        } catch (error) {
          throw new Error(`${how} at ${point} of the ${role}`, { cause: error })
        }
      }
    }
    context.diagnostic(`${points.length} of ${total} tried, ${early} ends before the snapshot was installed`)
    assert.ok(early > 0)
  })
}
