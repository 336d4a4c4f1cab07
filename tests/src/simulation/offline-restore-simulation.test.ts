// Offline restores, right and wrong, in simulated clusters. CI=true ETCD_TS_SCALE=100 makes 2,000 seeds.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { seeds, tier, underSeed } from '@etcd-ts/testkit'
import { simulateOfflineRestore } from './offline-restore-run.ts'
import type { ClusterPlant } from './sim-cluster.ts'

for (const seed of seeds({ ci: 6, local: 2, long: 20 })) {
  void test(`after an offline restore, members agree, exit or are reported, seed ${seed}`, async (t) => {
    t.diagnostic(await underSeed(seed, () => simulateOfflineRestore(t, seed)))
  })
}

const trusting: ClusterPlant = {
  ports: (ports) => ({
    ...ports,
    openTransport: ({ bootstrapRecord: _record, ...options }) => ports.openTransport(options),
  }),
}

void test('the simulation finds members that compare no bootstrap records', tier('long'), async (t) => {
  await assert.rejects(async () => {
    for (let seed = 1; seed <= 100; seed++) await simulateOfflineRestore(t, seed, trusting)
  }, /serve different data/)
})
