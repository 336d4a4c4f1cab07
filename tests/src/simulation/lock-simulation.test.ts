/**
 * Locks of the client package on simulated clusters, in simulated time: see `LockSimulation`.
 */
import { test } from 'node:test'
import { seeds, trace, underSeed } from '@etcd-ts/testkit'
import { LockSimulation } from './lock-simulation-run.ts'

const tried = seeds({ ci: 2, local: 1, long: 3, lowMax: 6 })

void test(`a lock of ${tried.length} clusters in trouble has one holder at a time, for each seed`, async (t) => {
  let changes = 0
  for (const seed of tried) {
    changes += await underSeed(seed, () => new LockSimulation(seed, { trace }).survive())
  }
  t.diagnostic(`${changes} holders`)
})
