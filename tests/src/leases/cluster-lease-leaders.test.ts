// @tier long
// Leadership moves several times in quick succession while there are a thousand leases. Those that are renewed
// survive, and all others expire.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { count, eventually, firstSeed } from '@etcd-ts/testkit'
import { SOON_MS, others, startCluster } from '../common/cluster-faults.ts'
import { LATE_MS_MAX, LeaseRun, describeReport, eachAtATime } from './lease-run.ts'
import { arbitraryMoment } from '../common/moments.ts'

const leases = count({ ci: 1050, local: 300 })
const moves = count({ ci: 2, local: 1 })
const MOVE_PERIOD_MS = 500
const TTL = 5
/** One lease in this many has a key, which shows whether the lease was kept. */
const SEEN_ONE_IN = 4
const KEPT = 50
/** Renewals may be late on a busy machine. */
const KEPT_TTL = 20
const REVOKED_PER_MOVE = 50
const REVOKE_TIMEOUT_MS = 1_000
/** A new leader lets no more leases than this expire in a second. */
const EXPIRIES_PER_SECOND = 750

void test(`leadership moves ${moves} times, with ${leases} leases (seed ${firstSeed})`, async (t) => {
  const cluster = await startCluster(t)
  const run = await LeaseRun.start(t, cluster, firstSeed)
  const kept = await run.grant(KEPT, { ttl: () => KEPT_TTL, keys: 1 }, (lease) => run.keeper.keep(lease))
  const ttl = (): number => TTL
  const [left] = await Promise.all([
    run.grant(leases / SEEN_ONE_IN, { ttl, keys: 1 }),
    run.grant(leases - leases / SEEN_ONE_IN, { ttl, keys: 0 }),
  ])
  await run.renewed(kept)
  const leaderChangesMs: number[] = []
  for (let move = 0; move < moves; move++) {
    const target = run.random.pick(others(cluster.members, await cluster.leader()))
    const revoked = left.slice(move * REVOKED_PER_MOVE, (move + 1) * REVOKED_PER_MOVE)
    const known = run.random.pick(kept)
    await Promise.all([
      cluster.moveLeader(target).then(() => leaderChangesMs.push(performance.now())),
      // A call that is forwarded to a departing leader is lost without an error.
      eachAtATime(revoked.length, (i) =>
        run.revoke(revoked[i]?.leaseId ?? 0n, { timeoutMs: REVOKE_TIMEOUT_MS }),
      ),
      ...run.clients.map(async (client) => {
        const told = await eventually('the time to live', SOON_MS, () => client.timeToLive(known.leaseId))
        assert.ok(told.TTL === -1n || Number(told.grantedTTL) === KEPT_TTL, `${told.TTL}`)
      }),
      arbitraryMoment(MOVE_PERIOD_MS),
    ])
  }
  const spreadMs = (leases / EXPIRIES_PER_SECOND) * 1000
  await run.gone(left, TTL * 1000 + spreadMs + SOON_MS)
  run.assertKept(kept)
  await eventually('the end of the leases without keys', SOON_MS, async () => {
    const [list] = await run.leaseLists()
    return list !== undefined && list.length <= KEPT ? true : undefined
  })
  const report = await run.check({ leaderChangesMs, lateMsMax: spreadMs + LATE_MS_MAX })
  assert.ok(report.alive > KEPT / 2)
  t.diagnostic(describeReport(report))
})
