import { test } from 'node:test'
import { seeds, trace, underSeed } from '@etcd-ts/testkit'
import { LivenessSimulation } from './liveness-run.ts'

void test('a healed quorum serves, and every other member serves or is not ready, for each seed', async (t) => {
  let longestMs = 0
  for (const seed of seeds({ ci: 15, local: 3 }))
    longestMs = Math.max(
      longestMs,
      await underSeed(seed, () => new LivenessSimulation(seed, trace).survive()),
    )
  t.diagnostic(`the longest recovery took ${longestMs} ms`)
})
