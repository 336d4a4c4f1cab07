// Clients write at site A. The link is cut, site A is killed, and site B is recovered. See docs/operations/sites.md.
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { etcdserverpb } from '@etcd-ts/api'
import {
  type ClusterMember,
  type ClusterOptions,
  ClusterProcess,
  GrpcError,
  eventually,
  findEtcd,
  freeAfter,
  skipWithout,
  tier,
  toBytes,
} from '@etcd-ts/testkit'
import { SOON_MS } from '../common/cluster-faults.ts'
import { ours } from '../common/mixed-programs.ts'
import { ROOT_PASSWORD, enableAuth, tls } from './auto-members.ts'
import { type Site, configure, recoverInPlace, recoverOffline, runRecover, separate } from './two-sites.ts'

const { ClusterService, KVService, LeaseService } = etcdserverpb
const CUT_MS = 2000
/** Several election timeouts, in which a site with a quorum would acknowledge a write. */
const RETURN_MS = 4000
const LEASE = { ID: 7n, TTL: 600n }
const etcd = findEtcd('3.7')?.server

/** Keeps putting new keys through each member of a site. */
function startWriters(t: TestContext, site: Site) {
  const acknowledged: string[] = []
  const stopped = new AbortController()
  const writers = site.map(async ({ name, grpc }) => {
    for (let i = 0; !stopped.signal.aborted; i++) {
      const key = `${name}/${i}`
      try {
        await grpc.call(KVService.Put, { key: toBytes(key) }, { timeoutMs: 1000 })
        acknowledged.push(key)
      } catch (error) {
        if (!(error instanceof GrpcError)) throw error
      }
      await sleep(10)
    }
  })
  const stop = async (): Promise<void> => {
    stopped.abort()
    await Promise.all(writers)
  }
  freeAfter(t, stop)
  const progress = (writes: number): Promise<true> => {
    const target = acknowledged.length + writes
    return eventually(`${writes} writes`, SOON_MS, async () => acknowledged.length >= target || undefined)
  }
  return { acknowledged, stop, progress }
}

/** Leaves all members stopped. With `tls`, authentication is enabled too. */
async function loseSiteA(
  t: TestContext,
  [sizeA, sizeB]: readonly [number, number],
  options: ClusterOptions = {},
) {
  const cluster = await ClusterProcess.start(t, { size: sizeA + sizeB, links: true, ...options })
  const [a, b] = [cluster.members.slice(0, sizeA), cluster.members.slice(sizeA)]
  await cluster.moveLeader(a[0]!)
  const { header } = await cluster.call(LeaseService.LeaseGrant, LEASE)
  await cluster.call(KVService.Put, { key: toBytes('leased'), lease: LEASE.ID })
  await cluster.settled()
  if (options.tls) await enableAuth(a[0]!.server)
  separate(cluster, a, b, 30)
  const writers = startWriters(t, a)
  await writers.progress(20)
  if (sizeB > 1) {
    // The latest writes reach only one member of site B, and not the first, so a recovery has to compare their logs.
    cluster.isolate(b[0]!)
    await writers.progress(10)
  }
  cluster.partition([a, b])
  await Promise.all([sleep(CUT_MS), sizeA > sizeB && writers.progress(10)])
  await Promise.all([...a.map((member) => member.kill()), ...b.map((member) => member.stop())])
  await writers.stop()

  /** The number of acknowledged writes that a member lacks. It must have the lease and its key. */
  const lostAt = async ({ grpc }: ClusterMember): Promise<number> => {
    const all = { key: Buffer.of(0), rangeEnd: Buffer.of(0) }
    const { kvs } = await eventually('a read', SOON_MS, () => grpc.call(KVService.Range, all))
    const leases = new Map(kvs.map(({ key, lease }) => [Buffer.from(key).toString(), lease]))
    assert.equal(leases.get('leased'), LEASE.ID)
    const { TTL } = await eventually('a TTL', SOON_MS, () => grpc.call(LeaseService.LeaseTimeToLive, LEASE))
    assert.ok(TTL > 0)
    return writers.acknowledged.filter((key) => !leases.has(key)).length
  }
  cluster.heal()
  return { cluster, a, b, clusterId: header!.clusterId, lostAt }
}

/** Starts a site with its old data, and writes there. */
async function bringBack(t: TestContext, site: Site) {
  await Promise.all(
    site.map(({ server }) => {
      const from = server.log.lines.length
      server.spawn()
      return server.log.waitFor(/restarting local member/, { from, timeoutMs: SOON_MS })
    }),
  )
  return startWriters(t, site)
}

/** Empties a member, and waits until it is a voter of the cluster of `founder`. */
async function rejoin(
  member: ClusterMember,
  founder: ClusterMember,
  all: Site,
  isInPlace: boolean,
): Promise<void> {
  await member.kill()
  member.wipe()
  if (isInPlace) configure(member, all, 'auto')
  else configure(member, all, 'existing', ...(member.program === etcd ? [] : ['--become-voter']))
  await member.start(SOON_MS)
  await eventually(`the promotion of ${member.name}`, SOON_MS, async () => {
    const { members } = await founder.grpc.call(ClusterService.MemberList, {})
    const { ID = 0n, isLearner = true } = members.find(({ name }) => name === member.name) ?? {}
    if (isLearner && member.program === etcd) await founder.grpc.call(ClusterService.MemberPromote, { ID })
    return !isLearner || undefined
  })
}

const secured = { tls, flags: ['--bcrypt-cost=4'], env: { ETCD_JOIN_PASSWORD: ROOT_PASSWORD } }
const mixed = (...programs: (typeof etcd)[]) => ({
  programs: programs.map((each) => each ?? ours),
  flags: ['--max-learners=3'],
})

// prettier-ignore
const layouts: [name: string, size: number, isInPlace: boolean, options?: ClusterOptions][] = [
  ['2+2', 2, true],
  ['2+2', 2, false],
  ['1+1', 1, true],
  ['1+1', 1, false],
  ['2+2 with TLS and authentication', 2, true, secured],
  ['1+1 with TLS and authentication', 1, true, secured],
  ['2+2 with TLS and authentication', 2, false, secured],
  ['2+2 with etcd at the lost site', 2, false, mixed(etcd, etcd, ours, ours)],
  ['2+2 with etcd at the surviving site', 2, false, mixed(ours, ours, etcd, etcd)],
]

for (const [index, [name, size, isInPlace, options]] of layouts.entries()) {
  const skip = (options?.programs && skipWithout(etcd, 'etcd 3.7')) ?? false
  const how = isInPlace ? 'in place' : 'by etcdutl'
  void test(
    `${name} is recovered ${how} with every write, and the lost site acknowledges none`,
    { skip, ...tier('long', index > 0) },
    async (t) => {
      const { cluster, a, b, clusterId, lostAt } = await loseSiteA(t, [size, size], options)
      assert.match(
        await runRecover(b),
        RegExp(`No acknowledged write is missing: the logs of ${size} of ${2 * size} voters`),
      )
      if (isInPlace) await recoverInPlace(b, clusterId)
      const founder = isInPlace ? b[0]! : await recoverOffline(t, b)
      assert.equal(await lostAt(founder), 0)
      for (const member of b) if (!member.isUp) await rejoin(member, founder, cluster.members, isInPlace)

      const writers = await bringBack(t, a)
      await sleep(RETURN_MS)
      await writers.stop()
      assert.deepEqual(writers.acknowledged, [])

      await Promise.all(a.map((member) => member.kill()))
      for (const member of a) await rejoin(member, founder, cluster.members, isInPlace)
      for (const member of cluster.members) assert.equal(await lostAt(member), 0)
    },
  )
}

void test('the control: 2+1 loses acknowledged writes, and the lost site returns as a second cluster', async (t) => {
  const { a, b, lostAt } = await loseSiteA(t, [2, 1])
  assert.match(await runRecover(b), /Acknowledged writes may be missing: the logs of 1 of 3 voters/)
  const lost = await lostAt(await recoverOffline(t, b))
  t.diagnostic(`${lost} writes were lost`)
  assert.ok(lost > 0)
  await (await bringBack(t, a)).progress(1)
})
