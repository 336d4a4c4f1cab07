// @tier long
// Tests of the simulation itself: bugs in the handling of leases are planted, and it must find each.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Clock } from '@etcd-ts/platform'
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

/** A holder renews its lease at a leader that is cut off, while the next leader expires it. By chance, that is rare. */
async function renewAtOldLeader(simulation: LeaseSimulation): Promise<void> {
  const { cluster } = simulation
  await simulation.start()
  const leader = cluster.leader!
  const leaseId = (await cluster.settle('a grant', simulation.grant(leader, 3)))!
  await cluster.settle('a put', simulation.put(leader, 'key', leaseId))
  for (const { address } of cluster.nodes) {
    cluster.network.cut(address, leader.address)
    cluster.network.cut(leader.address, address)
  }
  for (let second = 0; second < 10; second++) {
    void simulation.renew(leader, leaseId)
    await cluster.pass(1000)
  }
  await cluster.rejoin()
  await simulation.untilNoneIsLeft(10)
  await simulation.check(60_000)
}

void test('found: leaders that renew leases without asking whether they lead', async () => {
  await renewAtOldLeader(new LeaseSimulation(1))
  await assert.rejects(
    renewAtOldLeader(new LeaseSimulation(1, { plant: unasked() })),
    /renewed after its end/,
  )
})

for (const { name, plant } of [
  {
    name: 'members whose clocks are too fast',
    plant: { ports: (ports) => ({ ...ports, clock: hurried(ports.clock) }) },
  },
  {
    name: 'leases that are granted and not stored',
    plant: puts((bucket, _, value) => (bucket === 'lease' ? undefined : value)),
  },
] as { name: string; plant: ClusterPlant }[]) {
  void test(`found: ${name}`, async (t) => {
    for (let seed = 1; seed <= SEEDS_MAX; seed++) {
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
