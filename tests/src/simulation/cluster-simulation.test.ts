/**
 * Whole clusters in one process, with simulated time, disks and network. Each seed turns a random subset of features on, and one
 * model checks every response. See `ClusterSimulation`.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { firstSeed, seeds, trace, underSeed } from '@etcd-ts/testkit'
import { ClusterSimulation } from './cluster-simulation-run.ts'

const tried = seeds({ ci: 20, local: 10 })
/** A long run prints each failure at once, and goes on. */
const keepsGoing = process.env['ETCD_TS_KEEP_GOING'] === '1'

function survivor(seed: number): Promise<ClusterSimulation> {
  return underSeed(seed, async () => {
    const simulation = new ClusterSimulation(seed, { trace })
    await simulation.survive().catch((cause: unknown) => {
      throw new Error(`with ${[...simulation.features].join(', ')}`, { cause })
    })
    return simulation
  })
}

/** The messages of an error and of its causes. */
function messagesOf(error: unknown): string[] {
  return error instanceof Error ? [error.message, ...messagesOf(error.cause)] : []
}

void test(`${tried.length} clusters in trouble give the responses of the model`, async (context) => {
  const total = new Map<string, number>()
  const failed: number[] = []
  for (const seed of tried) {
    try {
      const { counts } = await survivor(seed)
      for (const [what, times] of counts) total.set(what, (total.get(what) ?? 0) + times)
    } catch (error) {
      if (!keepsGoing) throw error
      failed.push(seed)
      process.stdout.write(`${messagesOf(error).join('\n  ')}\n`)
    }
  }
  context.diagnostic(JSON.stringify(Object.fromEntries([...total].sort(([a], [b]) => a.localeCompare(b)))))
  assert.ok(failed.length === 0, `${failed.length} of ${tried.length} seeds fail: ${failed.join(',')}`)
})

void test('the same seed gives the same history', async () => {
  const [first, second] = [await survivor(firstSeed), await survivor(firstSeed)]
  assert.deepEqual(second.cluster.journal, first.cluster.journal)
})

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
