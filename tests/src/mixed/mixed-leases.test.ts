// Leases in a cluster of both programs, under leaders of either.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type ClusterMember, ClusterProcess, count, eventually, firstSeed, fromBytes } from '@etcd-ts/testkit'
import { SOON_MS } from '../common/cluster-faults.ts'
import { type GrantedLease, LeaseRun, describeReport, eachAtATime } from '../leases/lease-run.ts'
import { openFlags, ours, real, skipWithoutReal } from '../common/mixed-programs.ts'

const leases = count({ ci: 60, local: 60 })
const KEYS = 4
const NO_LEASE = 4711n
const GONE_WITHIN_MS = 120_000
/** The members are queried for a lease's remaining TTL within this time of the grant. */
const TOLD_WITHIN_S = 30

void test(
  `leases in a cluster of real etcd and ours: whoever leads, they are granted, renewed, told of, revoked and expire alike (seed ${firstSeed})`,
  { skip: skipWithoutReal },
  async (t) => {
    const cluster = await ClusterProcess.start(t, { programs: [ours, real, real], flags: openFlags })
    const run = await LeaseRun.start(t, cluster, firstSeed)
    const [our, their] = cluster.members
    assert.ok(our !== undefined && their !== undefined)
    const leaderChangesMs: number[] = []
    const lead = async (member: ClusterMember): Promise<void> => {
      await cluster.moveLeader(member)
      leaderChangesMs.push(performance.now())
    }

    await lead(our)
    const first = await underOneLeader(run)
    await lead(their)
    const second = await underOneLeader(run)
    await lead(our)
    run.assertKept([...first, ...second])
    await run.keeper.stop()
    await run.gone([...first, ...second], GONE_WITHIN_MS)

    const report = await run.check({ leaderChangesMs })
    assert.equal(report.alive, 0)
    assert.deepEqual(await run.leaseLists(), [[], [], []])
    t.diagnostic(describeReport(report))
  },
)

/**
 * Grants leases through all members, revokes a third and lets a third expire.
 * @returns the others, which the keeper renews
 */
async function underOneLeader(run: LeaseRun): Promise<GrantedLease[]> {
  const ttl = (): number => run.random.between(2, 4)
  const [kept, revoked, left] = await Promise.all([
    run.grant(leases / 3, { ttl: () => 20, keys: KEYS }, (lease) => run.keeper.keep(lease)),
    run.grant(leases / 3, { ttl: () => 60, keys: KEYS }),
    run.grant(leases / 3, { ttl, keys: KEYS }),
  ])
  for (const lease of revoked.slice(0, 3)) await everyMemberTellsOf(run, lease)
  for (const client of run.clients) {
    assert.equal(await client.renew(NO_LEASE), 0)
    const { TTL, grantedTTL, keys } = await client.timeToLive(NO_LEASE)
    assert.deepEqual([TTL, grantedTTL, keys], [-1n, 0n, []])
    assert.equal(await client.revoke(NO_LEASE), false)
  }
  await eachAtATime(revoked.length, (i) => run.revoke(revoked[i]?.leaseId ?? 0n))
  await run.gone([...revoked, ...left], GONE_WITHIN_MS)
  return kept
}

async function everyMemberTellsOf(run: LeaseRun, lease: GrantedLease): Promise<void> {
  for (const client of run.clients) {
    const told = await eventually('the time to live', SOON_MS, () => client.timeToLive(lease.leaseId))
    assert.equal(told.ID, lease.leaseId)
    assert.equal(Number(told.grantedTTL), lease.ttl)
    assert.ok(Number(told.TTL) <= lease.ttl && Number(told.TTL) > lease.ttl - TOLD_WITHIN_S, `${told.TTL}`)
    assert.deepEqual(told.keys.map(fromBytes).sort(), [...lease.keys].sort())
  }
}
