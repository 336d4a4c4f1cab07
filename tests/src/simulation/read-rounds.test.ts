import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SimCluster } from './sim-cluster.ts'

void test('a read that arrives during a round starts the next one without waiting for a tick', async () => {
  const flags = ['--heartbeat-interval=1000', '--election-timeout=5000']
  const cluster = new SimCluster(1, { members: 3, flags })
  cluster.found()
  await cluster.until('a cluster', () => cluster.isOne())
  const { loop } = cluster.nodes.find((node) => node !== cluster.leader)!.running!.member.parts
  const timedRead = async (): Promise<number> => {
    await loop.catchUp()
    return cluster.clock.monotonicMs()
  }
  for (let i = 0; i < 10; i++) {
    await cluster.pass(37)
    const first = timedRead()
    // Runs after the batch that starts the first round.
    const second = new Promise<void>((resolve) => cluster.clock.soon(resolve)).then(timedRead)
    const [firstMs, secondMs] = await cluster.settle('two reads', Promise.all([first, second]))
    assert.ok(secondMs - firstMs < 20, `${secondMs - firstMs} ms later`)
  }
})
