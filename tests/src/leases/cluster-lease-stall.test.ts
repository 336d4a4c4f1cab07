// @tier long
// The leader's disk stalls. The leader must not revoke a lease that its client has renewed through another
// member, neither during the stall nor after it.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FaultInjector, eventually, firstSeed } from '@etcd-ts/testkit'
import { SOON_MS, isOurs, others, startCluster } from '../common/cluster-faults.ts'
import { LeaseRun, describeReport } from './lease-run.ts'
import { arbitraryMoment } from '../common/moments.ts'

const stallMs = 11_000
const KEPT = 100
const LEFT = 20
const KEPT_TTL = 10
const LEFT_TTL = 3

void test(
  `the disk of the leader stands still under ${KEPT} live leases (seed ${firstSeed})`,
  { skip: isOurs ? false : 'faults of the disk are for our server only' },
  async (t) => {
    const faults = new FaultInjector(t)
    const cluster = await startCluster(t, { env: faults.environment() })
    const run = await LeaseRun.start(t, cluster, firstSeed)
    const kept = await run.grant(KEPT, { ttl: () => KEPT_TTL, keys: 1 }, (lease) => run.keeper.keep(lease))
    await run.renewed(kept)
    const stalled = await cluster.leader()
    const left = await run.grant(LEFT, { ttl: () => LEFT_TTL, keys: 2 })
    const goOn = faults.inject({
      calls: ['fdatasync', 'fsync'],
      path: `^${stalled.server.dataDir}/member/wal`,
      stalls: true,
    })
    // Longer than the leases live without a renewal.
    const stallEnds = arbitraryMoment(stallMs)
    await eventually('another member leads', SOON_MS, async () => {
      const [other] = others(cluster.members, stalled)
      const { leader } = (await other?.status()) ?? { leader: 0n }
      return leader !== 0n && leader !== stalled.id ? true : undefined
    })
    const leaderChangesMs = [performance.now()]
    assert.ok(faults.journal().length > 0, 'the disk stands still')
    await stallEnds
    goOn()
    await run.gone(left, SOON_MS)
    // Leases that the old leader may still have been about to revoke.
    await arbitraryMoment(LEFT_TTL * 1000)
    await run.keeper.stop()
    const report = await run.check({ leaderChangesMs })
    run.assertKept(kept)
    assert.equal(report.alive, KEPT - run.keeper.lost.length)
    t.diagnostic(describeReport(report))
  },
)
