// @schedule first
/**
 * Whole clusters in one process, with simulated time, disks and network. Each seed turns a random subset of features on, and one
 * model checks every response. See `ClusterSimulation`.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { seeds } from '@etcd-ts/testkit'
import { ClusterSimulation } from './cluster-simulation-run.ts'
import { testSeeds } from './test-seeds.ts'

/** On a busy machine, simulations get so little CPU time that one test of all seeds would reach the runner's timeout. */
const SEEDS_PER_TEST = 30
const tried = seeds({ ci: 150, local: 5 })
for (let i = 0; i < tried.length; i += SEEDS_PER_TEST)
  testSeeds(`clusters from seed ${tried[i]}`, tried.slice(i, i + SEEDS_PER_TEST), ClusterSimulation)

void test('a member that stops while it installs a snapshot does not spin while it waits to take one', async () => {
  const simulation = new ClusterSimulation(1, { members: 3, features: ['snapshots'] })
  const { cluster } = simulation
  cluster.found()
  await cluster.rejoin()
  const node = cluster.nodes.find((other) => other !== cluster.leader)!
  const { loop } = node
  cluster.network.disconnect(node)
  await simulation.write(40)
  node.diskFault = ({ operation }) =>
    loop.isInstalling && operation === 'datasync' ? { latencyMs: 500 } : undefined
  cluster.network.heal()
  await cluster.until('the installation', () => loop.isInstalling)
  const waiting = loop.betweenEntries(() => Promise.resolve())
  await cluster.settle('the stop', Promise.all([waiting, node.running!.stop()]))
  assert.ok(loop.isInstalling, 'the installation was not interrupted')
  await cluster.close()
})

void test('after a loss of power, and alone, a member knows that the entries in its backend were committed', async () => {
  for (let seed = 1; seed <= 10; seed++) {
    const flags = ['--backend-batch-interval=20ms']
    const simulation = new ClusterSimulation(seed, { members: 3, features: ['snapshots'], flags })
    const { cluster } = simulation
    cluster.found()
    await cluster.until('a cluster', () => cluster.isOne())
    await simulation.write(20)
    await cluster.pass(500)
    const [node, ...others] = cluster.nodes
    assert.ok(node !== undefined)
    node.process?.die()
    cluster.end(node, 'powerLoss')
    const addresses = others.map(({ address }) => address)
    cluster.network.partition([node.address], addresses)
    cluster.start(node)
    await cluster.until('a start', () => node.running !== undefined)
    await cluster.pass(100)
    assert.deepEqual([seed, node.appliedIndex], [seed, node.storedIndex])
    await cluster.close()
  }
})
