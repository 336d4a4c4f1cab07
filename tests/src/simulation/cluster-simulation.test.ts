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

testSeeds('clusters', seeds({ ci: 20, local: 10 }), ClusterSimulation)

void test('a member that fails to install a snapshot does not spin while it waits to take one', () =>
  new ClusterSimulation(1035, {
    features: [
      'bulk',
      'leases',
      'renewals',
      'alarms',
      'maintenance',
      'crashes',
      'partitions',
      'slowEntries',
      'client',
      'snapshots',
      'finestSlices',
      'quota',
      'compactions',
    ],
  }).survive())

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
  }
})
