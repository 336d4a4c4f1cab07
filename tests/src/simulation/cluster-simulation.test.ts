/**
 * Whole clusters in one process, with simulated time, disks and network. Members crash, links are cut and the membership
 * changes; nothing acknowledged is lost, and every answer is explained. See `ClusterSimulation`.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { firstSeed, seeds, trace, underSeed } from '@etcd-ts/testkit'
import { ClusterSimulation } from './cluster-simulation-run.ts'

const tried = seeds({ ci: 4, local: 1 }, 'ETCD_TS_CLUSTER_SEEDS')

const survivor = (seed: number): Promise<ClusterSimulation> =>
  underSeed(seed, async () => {
    const simulation = new ClusterSimulation(seed, { trace })
    await simulation.survive()
    return simulation
  })

void test(`${tried.length} clusters in trouble lose nothing and explain every answer`, async (context) => {
  const total: Record<string, number> = {}
  for (const seed of tried) {
    const { counts } = await survivor(seed)
    for (const [what, n] of Object.entries<number>({ ...counts })) total[what] = (total[what] ?? 0) + n
  }
  context.diagnostic(JSON.stringify(total))
})

void test('the same seed gives the same history', async () => {
  const [first, second] = [await survivor(firstSeed), await survivor(firstSeed)]
  assert.deepEqual(second.journal, first.journal)
})

void test('after a loss of power, and alone, a member knows that the entries in its backend were committed', async () => {
  for (let seed = 1; seed <= 10; seed++) {
    const simulation = new ClusterSimulation(seed, { members: 3, flags: ['--backend-batch-interval=20ms'] })
    simulation.found()
    await simulation.until('a cluster', () => simulation.isOne())
    await simulation.write(20)
    await simulation.pass(500)
    const [node, ...others] = simulation.nodes
    assert.ok(node !== undefined)
    node.process?.die()
    simulation.end(node, 'powerLoss')
    const addresses = others.map(({ address }) => address)
    simulation.network.partition([node.address], addresses)
    simulation.start(node)
    await simulation.until('a start', () => node.running !== undefined)
    await simulation.pass(100)
    assert.deepEqual([seed, node.appliedIndex], [seed, node.storedIndex])
  }
})
