// Tests of the simulation itself: bugs in the handling of leases are planted, and it must find each.
import assert from 'node:assert/strict'
import { type TestOptions, test } from 'node:test'
import type { Clock } from '@etcd-ts/platform'
import { skipLong } from '@etcd-ts/testkit'
import { LeaseSimulation } from './lease-simulation-run.ts'
import type { ClusterPlant } from './sim-cluster.ts'
import { puts, unasked } from './plants.ts'

const SEEDS_MAX = 30

/** A clock that is twice as fast as leases can tolerate. */
function hurried(clock: Clock): Clock {
  return {
    wallMs: () => clock.wallMs(),
    monotonicMs: () => clock.monotonicMs() * 2,
    setTimer: (delayMs, run) => clock.setTimer(delayMs / 2, run),
    soon: (run) => clock.soon(run),
    sleep: (delayMs, signal) => clock.sleep(delayMs / 2, signal),
  }
}

for (const { name, plant, firstSeed = 1, options = {} } of [
  {
    name: 'members whose clocks are too fast',
    plant: { ports: (ports) => ({ ...ports, clock: hurried(ports.clock) }) },
  },
  {
    name: 'leaders that renew leases without asking whether they lead',
    plant: unasked(),
    // It shows with one seed in forty, and each takes a second.
    firstSeed: 7,
    options: { skip: skipLong },
  },
  {
    name: 'leases that are granted and not stored',
    plant: puts((bucket, _, value) => (bucket === 'lease' ? undefined : value)),
  },
] as { name: string; plant: ClusterPlant; firstSeed?: number; options?: TestOptions }[]) {
  void test(`found: ${name}`, options, async (t) => {
    for (let seed = firstSeed; seed < firstSeed + SEEDS_MAX; seed++) {
      try {
        await new LeaseSimulation(seed, { plant }).survive()
      } catch (error) {
        t.diagnostic(`with seed ${seed}: ${String(error).slice(0, 300)}`)
        return
      }
    }
    assert.fail(`not found by ${SEEDS_MAX} seeds`)
  })
}
