// Renewals that race with a revocation or with expiry. If a renewal is acknowledged, the lease and its keys still
// exist.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LeaseClient, count, eventually, firstSeed, freeAfter } from '@etcd-ts/testkit'
import { SOON_MS, startCluster } from '../common/cluster-faults.ts'
import { LeaseRun, describeReport, eachAtATime } from './lease-run.ts'
import { arbitraryMoment } from '../common/moments.ts'

const races = count({ ci: 120, local: 60 })
const TTL = 2
const LONG_TTL = 60
const AROUND_REVOKE_MS = 5
/** The leader looks for expired leases twice a second. */
const AROUND_EXPIRY_MS = 600
const GONE_WITHIN_MS = 120_000

void test(`${races} renewals at the moment of a revocation, and ${races / 2} at that of the expiry (seed ${firstSeed})`, async (t) => {
  const cluster = await startCluster(t)
  const run = await LeaseRun.start(t, cluster, firstSeed)
  const { random } = run
  let renewed = 0
  const renewAfter = async (leaseId: bigint, ms: number): Promise<void> => {
    await arbitraryMoment(ms)
    if ((await random.pick(run.clients).renew(leaseId)) === TTL) renewed += 1
  }

  await eachAtATime(races, async () => {
    const [lease] = await run.grant(1, { ttl: () => TTL, keys: 2 })
    assert.ok(lease !== undefined)
    await Promise.all([
      arbitraryMoment(random.below(AROUND_REVOKE_MS)).then(() => run.revoke(lease.leaseId)),
      ...Array.from({ length: 3 }, () => renewAfter(lease.leaseId, random.below(2 * AROUND_REVOKE_MS))),
    ])
    for (const client of run.clients) assert.equal(await answerTo(client, lease.leaseId), 0)
  })
  const renewedBeforeRevokes = renewed

  // A renewal that arrives before the grant is rejected. Once the grant is acknowledged, every member renews the
  // lease.
  const unrecorded = cluster.members.map(({ endpoint }) => new LeaseClient(endpoint))
  freeAfter(t, () => {
    for (const client of unrecorded) client.close()
  })
  await eachAtATime(races / 10, async (i) => {
    const leaseId = BigInt(1 + i)
    const [, early] = await Promise.all([
      random.pick(unrecorded).grant({ leaseId, ttl: LONG_TTL }),
      Promise.all(unrecorded.map((client) => client.renew(leaseId))),
    ])
    assert.ok(early.every((ttl) => ttl === undefined || ttl === 0 || ttl === LONG_TTL))
    for (const client of unrecorded) assert.equal(await answerTo(client, leaseId), LONG_TTL)
  })

  const renewals: Promise<void>[] = []
  const left = await run.grant(races / 2, { ttl: () => TTL, keys: 2 }, ({ leaseId }) => {
    renewals.push(renewAfter(leaseId, TTL * 1000 + random.between(-AROUND_EXPIRY_MS / 4, AROUND_EXPIRY_MS)))
  })
  await Promise.all(renewals)
  const renewedBeforeExpiries = renewed - renewedBeforeRevokes
  await run.gone(left, GONE_WITHIN_MS)

  const report = await run.check()
  assert.equal(report.alive, 0)
  t.diagnostic(
    `${describeReport(report)}; of the renewals ${renewedBeforeRevokes} came before the revoke, ` +
      `${renewedBeforeExpiries} before the expiry`,
  )
})

/** Retries a renewal until there is a response. Returns 0 if the lease does not exist. */
function answerTo(client: LeaseClient, leaseId: bigint): Promise<number> {
  return eventually('an answer to a renewal', SOON_MS, () => client.renew(leaseId))
}
