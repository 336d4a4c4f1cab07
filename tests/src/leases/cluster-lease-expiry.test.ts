// @tier long
// A lease expires after its TTL without renewal: never early, not much late, and atomically with all its keys, even
// while the members' wall clocks jump.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { type Scope, clockStepsEnvironment, count, firstSeed, freeAfter, inCi } from '@etcd-ts/testkit'
import { isOurs, refusal, startCluster } from '../common/cluster-faults.ts'
import { type GrantedLease, LeaseRun, describeReport } from './lease-run.ts'

const leases = count({ ci: 150, local: 60 })
const ttlMax = inCi ? 5 : 3
const CLOCK_STEP_MS = 1_000
const HOUR_MS = 3_600_000
const TTL_MIN = 2
const TTL_MAX = 9_000_000_000
const KEYS = 3
const GONE_WITHIN_S = 20

void test(`${leases} leases, half of them kept alive, while the members' clocks jump (seed ${firstSeed})`, async (t) => {
  const cluster = await startCluster(t, { env: clockStepsEnvironment(CLOCK_STEP_MS) })
  const leader = await cluster.leader()
  const { raftTerm } = await leader.status()
  const run = await LeaseRun.start(t, cluster, firstSeed)
  const [short] = await run.grant(1, { ttl: () => -1, keys: 1 })
  assert.equal(short?.ttl, TTL_MIN)
  const [eternal] = await run.grant(1, { ttl: () => TTL_MAX, keys: 1 })
  assert.equal(eternal?.ttl, TTL_MAX)
  const tooLong = await refusal(leader, etcdserverpb.LeaseService.LeaseGrant, { TTL: BigInt(TTL_MAX + 1) })
  assert.equal(tooLong.text, 'etcdserver: too large lease TTL')

  const ttl = (): number => run.random.between(TTL_MIN, ttlMax)
  // On a busy machine, a renewal may take seconds.
  const keptTtl = (): number => run.random.between(ttlMax + 1, 2 * ttlMax)
  const [left, kept] = await Promise.all([
    run.grant(leases / 2, { ttl, keys: KEYS }),
    run.grant(leases / 2, { ttl: keptTtl, keys: KEYS }, (lease) => run.keeper.keep(lease)),
  ])
  const moving = moveKeys(t, run, kept)
  await run.gone([short, ...left], (ttlMax + GONE_WITHIN_S) * 1000)
  await moving.stop()
  await run.keeper.stop()
  run.assertKept(kept)
  await run.gone(kept, (2 * ttlMax + GONE_WITHIN_S) * 1000)

  if (isOurs) {
    const times = leader.server.log.lines.flatMap((line) => {
      const [, time] = /"ts":"([^"]+)"/.exec(line) ?? []
      return time === undefined ? [] : [Date.parse(time)]
    })
    assert.ok(Math.max(...times) - Math.min(...times) > HOUR_MS, 'the clock has jumped')
  }
  const isSameTerm = (await leader.status()).raftTerm === raftTerm
  const report = await run.check(isSameTerm ? {} : { lateMsMax: (ttlMax + GONE_WITHIN_S) * 1000 })
  assert.equal(report.alive, 1)
  const alive = await leader.grpc.call(etcdserverpb.LeaseService.LeaseTimeToLive, { ID: eternal.leaseId })
  assert.ok(alive.TTL > TTL_MAX - 1000 && alive.TTL <= TTL_MAX, `${alive.TTL} seconds are left`)
  t.diagnostic(`${describeReport(report)}, ${moving.moved} keys were moved`)
})

/** Moves keys from lease to lease, one after the other. */
function moveKeys(
  scope: Scope,
  run: LeaseRun,
  leases: readonly GrantedLease[],
): { readonly moved: number; stop(): Promise<void> } {
  let isStopped = false
  const keys = leases.flatMap((lease) => lease.keys)
  const moves = { moved: 0, stop }
  const moving = (async () => {
    while (!isStopped) {
      await run.put(run.random.pick(keys), run.random.pick(leases).leaseId)
      moves.moved += 1
    }
  })()
  async function stop(): Promise<void> {
    isStopped = true
    await moving
  }
  freeAfter(scope, stop)
  return moves
}
