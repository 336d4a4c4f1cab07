// `--initial-cluster-state=auto` in simulated clusters. ETCD_TS_SCALE=250 makes 5,000 seeds.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { firstSeed, seeds, underSeed } from '@etcd-ts/testkit'
import { simulateAutoStart } from './auto-simulation-run.ts'

for (const seed of seeds({ ci: 20, local: 5 })) {
  void test(`members form one cluster, keep its writes and return to full strength, seed ${seed}`, async () => {
    await underSeed(seed, () => simulateAutoStart(seed))
  })
}

void test('the same seed gives the same history of automatic starts', async () => {
  assert.deepEqual(await simulateAutoStart(firstSeed), await simulateAutoStart(firstSeed))
})
