// Leaders are repeatedly killed and restarted. No acknowledged write is lost, the history is linearizable, and the
// majority accepts writes again.
import { test } from 'node:test'
import { SeededRandom, Workload, checkCluster, count, firstSeed, registerSteps } from '@etcd-ts/testkit'
import { SOON_MS, startCluster } from '../common/cluster-faults.ts'
import { arbitraryMoment } from '../common/moments.ts'

const kills = count({ ci: 1, local: 1, long: 4 })
const periodMs = 2500
const RESTART_AFTER_MS = 1000

void test(`the leader is killed ${kills} times, and comes back each time (seed ${firstSeed})`, async (t) => {
  const random = new SeededRandom(firstSeed)
  const cluster = await startCluster(t)
  const workload = Workload.start(t, {
    endpoints: () => cluster.endpoints,
    step: registerSteps(),
    seed: firstSeed,
  })
  await workload.acknowledged(50, SOON_MS)
  const pauses: number[] = []
  for (let kill = 0; kill < kills; kill++) {
    const leader = await cluster.leader()
    await arbitraryMoment(random.below(100))
    await leader.kill()
    pauses.push(await workload.acknowledged(1, SOON_MS))
    await arbitraryMoment(RESTART_AFTER_MS)
    await leader.start()
    await arbitraryMoment(Math.max(0, periodMs - RESTART_AFTER_MS))
  }
  t.diagnostic(`writes were acknowledged again after ${pauses.map((ms) => ms.toFixed(0)).join(', ')} ms`)
  t.diagnostic(await checkCluster(cluster, workload, { kind: 'registers' }))
})
