// The leader's disk becomes slow, and then stalls for seconds. This may cost throughput and the leadership, but no
// acknowledged write, and the other members continue.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  type ClusterMember,
  FaultInjector,
  Workload,
  checkCluster,
  count,
  eventually,
  registerSteps,
} from '@etcd-ts/testkit'
import { SOON_MS, isOurs, others, startCluster } from '../common/cluster-faults.ts'
import { arbitraryMoment } from '../common/moments.ts'

const slowMs = count({ ci: 3000, local: 1000 })

void test(
  'the disk of the leader is slow, and then stalls',
  { skip: isOurs ? false : 'faults of the disk are for our server only' },
  async (t) => {
    const faults = new FaultInjector(t)
    const env = faults.environment()
    const cluster = await startCluster(t, { env })
    const workload = Workload.start(t, {
      endpoints: () => cluster.endpoints,
      step: registerSteps(),
      timeoutMs: 5000,
    })
    await workload.acknowledged(50, SOON_MS)
    const calls = ['fdatasync', 'fsync'] as const
    const log = (member: ClusterMember): string => `^${member.server.dataDir}/member/wal`
    const slow = await cluster.leader()
    const heal = faults.inject({ calls, path: log(slow), delayMs: 200 })
    await arbitraryMoment(slowMs)
    await workload.acknowledged(20, SOON_MS)
    heal()
    const before = faults.journal().length
    const stalled = await cluster.leader()
    let attempts = 0
    const goOn = faults.inject({ calls, path: log(stalled), stalls: true })
    await eventually('another member leads', SOON_MS, async () => {
      const [other] = others(cluster.members, stalled)
      const { leader } = (await other?.status()) ?? { leader: 0n }
      return leader !== 0n && leader !== stalled.id ? true : undefined
    })
    // The other members serve writes while the disk is stalled.
    const startMs = performance.now()
    for (const { name, endpoint } of others(cluster.members, stalled)) {
      for (let i = 0; i < 20; i++) {
        await eventually(`a write through ${name}`, SOON_MS, async () => {
          const value = `${name} ${i} ${attempts++}`
          const { outcome } = await workload.call(endpoint, { kind: 'put', key: 'in the stall', value })
          return outcome.kind === 'answered' ? true : undefined
        })
      }
    }
    const writesMs = performance.now() - startMs
    assert.ok(faults.journal().length > before, 'the disk stalled')
    goOn()
    await workload.acknowledged(20, SOON_MS)
    const leader = await cluster.leader()
    t.diagnostic(
      `40 writes in the stall took ${writesMs.toFixed(0)} ms; leaders: ${slow.name}, ${stalled.name}, ${leader.name}`,
    )
    t.diagnostic(await checkCluster(cluster, workload, { kind: 'registers' }))
  },
)
