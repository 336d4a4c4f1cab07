// What a recovery in place does about a log that it cannot use. See "Recovering a site" in docs/operations/sites.md.
import assert from 'node:assert/strict'
import { cpSync, rmSync } from 'node:fs'
import { type TestContext, test } from 'node:test'
import { etcdserverpb, hexId } from '@etcd-ts/api'
import { dataPaths } from '@etcd-ts/data-dir'
import { type ClusterMember, ClusterProcess, eventually, reservePort, tier, toBytes } from '@etcd-ts/testkit'
import { SOON_MS, isOurs } from '../common/cluster-faults.ts'
import { startWaiting } from './auto-members.ts'
import { type Site, configure, recoverOffline, runRecover } from './two-sites.ts'

const { Put, Range } = etcdserverpb.KVService
const { MemberAdd, MemberList, MemberRemove, MemberUpdate } = etcdserverpb.ClusterService
const key = toBytes('key')
const skip = !isOurs

/** Leaves three stopped voters. `behind` lacks the last acknowledged write, and `ahead` has the longest log, but no database. */
async function stage(t: TestContext) {
  const cluster = await ClusterProcess.start(t, {
    flags: ['--snapshot-count=10', '--snapshot-catchup-entries=1'],
  })
  const [complete, behind, ahead] = cluster.members as [ClusterMember, ClusterMember, ClusterMember]
  const put = (value: string) => cluster.call(Put, { key, value: toBytes(value) })
  // After a snapshot, its WAL is not enough to rebuild its database.
  await ahead.stop()
  for (let i = 0; i < 12; i++) await put('early')
  await ahead.start()
  await ahead.receivedSnapshot()
  await cluster.moveLeader(ahead)
  await cluster.settled()
  await behind.stop()
  const { header } = await put('acknowledged')
  await complete.stop()
  await assert.rejects(ahead.grpc.call(Put, { key: toBytes('unacknowledged') }, { timeoutMs: 500 }))
  await ahead.kill()
  rmSync(dataPaths(ahead.server.dataDir).db)
  return { complete, behind, ahead, prepare: (site: Site) => prepareRecovery(site, header!.clusterId) }
}

function prepareRecovery(site: Site, clusterId: bigint): void {
  for (const member of site)
    configure(member, site, 'auto', '--restore-from=members', `--replace-cluster=${hexId(clusterId)}`)
}

async function valueAt({ grpc }: ClusterMember): Promise<string> {
  const { kvs } = await eventually('a read', SOON_MS, () => grpc.call(Range, { key }))
  return Buffer.from(kvs[0]!.value).toString()
}

const doubtsOf = ({ server }: ClusterMember): string[] =>
  server.log.lines.filter((line) => line.includes('cannot vouch for every acknowledged write'))

void test(
  'a recovery waits for a longer log that it cannot apply, until the intact logs suffice',
  { skip },
  async (t) => {
    const { complete, behind, ahead, prepare } = await stage(t)
    prepare([behind, ahead])
    await Promise.all([behind, ahead].map(({ server }) => startWaiting(server, /m3 has later entries/)))
    await Promise.all([behind.kill(), ahead.kill()])
    const all = [complete, behind, ahead]
    prepare(all)
    await Promise.all(all.map((member) => member.start()))
    assert.equal(await valueAt(behind), 'acknowledged')
    assert.deepEqual(all.flatMap(doubtsOf), [])
  },
)

/** Leaves a recovery that waits for `lost`, which has its database but no WAL. Only that database has the last write. */
async function waitForLostWal(t: TestContext) {
  const cluster = await ClusterProcess.start(t)
  const [intact, lost, empty] = cluster.members as [ClusterMember, ClusterMember, ClusterMember]
  await cluster.call(Put, { key, value: toBytes('early') })
  await cluster.settled()
  await intact.stop()
  const { header } = await cluster.call(Put, { key, value: toBytes('acknowledged') })
  await cluster.settled()
  await Promise.all([lost.stop(), empty.stop()])
  rmSync(dataPaths(lost.server.dataDir).wal, { recursive: true })
  empty.wipe()
  prepareRecovery(cluster.members, header!.clusterId)
  const advice = /etcdutl recover[^;]*--wal-dir.*move its data directory/.source
  await Promise.all(
    cluster.members.map((member) => {
      const why = member === lost ? ': .* there is no log in' : ', and its log says why'
      return startWaiting(member.server, new RegExp(`m2 cannot take part in the restore${why}.*${advice}`))
    }),
  )
  return { intact, lost, empty }
}

void test(
  'a recovery names the member that has lost its WAL, and goes on without its data',
  { skip },
  async (t) => {
    const { intact, lost } = await waitForLostWal(t)
    await lost.kill()
    lost.wipe()
    await lost.start()
    assert.equal(await valueAt(lost), 'early')
    assert.equal(doubtsOf(intact).length, 1)
  },
)

void test(
  'etcdutl recover keeps the writes of a database without a WAL',
  { skip, ...tier('long') },
  async (t) => {
    const { intact, lost, empty } = await waitForLostWal(t)
    await Promise.all([intact, lost, empty].map((member) => member.kill()))
    assert.equal(await valueAt(await recoverOffline(t, [intact, lost, empty])), 'acknowledged')
  },
)

void test(
  'etcdutl recover keeps the writes of a log without a database',
  { skip, ...tier('long') },
  async (t) => {
    const { behind, ahead } = await stage(t)
    assert.equal(await valueAt(await recoverOffline(t, [behind, ahead])), 'acknowledged')
  },
)

void test(
  'half of the voters prove nothing after a removal, until a later change is committed',
  { skip },
  async (t) => {
    const cluster = await ClusterProcess.start(t, {
      flags: ['--snapshot-count=10', '--strict-reconfig-check=false'],
    })
    const [survivor, other, removed] = cluster.members as [ClusterMember, ClusterMember, ClusterMember]
    await cluster.moveLeader(survivor)
    const { header, members } = await survivor.grpc.call(MemberList, {})
    const listed = ({ name }: ClusterMember) => members.find((member) => member.name === name)!
    await removed.stop()
    await survivor.grpc.call(MemberRemove, { ID: listed(removed).ID })
    // The survivor takes snapshots after the removal.
    for (let i = 0; i < 25; i++) await survivor.grpc.call(Put, { key, value: toBytes('acknowledged') })
    await Promise.all([survivor.kill(), other.kill()])
    assert.match(
      await runRecover([survivor]),
      /may be missing: the voters changed recently.*\n.* 1 of those 3 voters/,
    )
    assert.match(await runRecover([survivor, other]), /No acknowledged write is missing/)
    const unsettled = `${survivor.server.dataDir}.unsettled`
    t.after(() => rmSync(unsettled, { recursive: true, force: true }))
    cpSync(survivor.server.dataDir, unsettled, { recursive: true })

    await Promise.all([survivor.start(), other.start()])
    const { ID, peerURLs } = listed(other)
    await eventually('the update', SOON_MS, () => survivor.grpc.call(MemberUpdate, { ID, peerURLs }))
    await Promise.all([survivor.stop(), other.kill()])
    assert.match(await runRecover([survivor]), /No acknowledged write is missing: the logs of 1 of 2 voters/)

    survivor.wipe()
    cpSync(unsettled, survivor.server.dataDir, { recursive: true })
    prepareRecovery([survivor], header!.clusterId)
    await survivor.start()
    assert.deepEqual([await valueAt(survivor), doubtsOf(survivor).length], ['acknowledged', 1])
  },
)

void test(
  'one member whose log reaches back vouches for another with the same last entry',
  { skip },
  async (t) => {
    const cluster = await ClusterProcess.start(t, {
      size: 4,
      flags: ['--snapshot-count=10', '--snapshot-catchup-entries=1'],
    })
    // Of members with equal logs, the first by name is recovered.
    const [hiding, whole, leader] = cluster.members as [ClusterMember, ClusterMember, ClusterMember]
    await cluster.moveLeader(leader)
    await hiding.stop()
    for (let i = 0; i < 25; i++) await leader.grpc.call(Put, { key, value: toBytes('early') })
    await hiding.start()
    await hiding.receivedSnapshot()
    const { header } = await cluster.call(Put, { key, value: toBytes('acknowledged') })
    await cluster.settled()
    await Promise.all(cluster.members.map((member) => member.kill()))
    assert.match(await runRecover([hiding, whole]), /No acknowledged write is missing/)
    prepareRecovery([hiding, whole], header!.clusterId)
    await Promise.all([hiding.start(), whole.start()])
    assert.deepEqual([await valueAt(hiding), [hiding, whole].flatMap(doubtsOf)], ['acknowledged', []])
  },
)

void test('a log with hundreds of membership changes is recovered', { skip, ...tier('long') }, async (t) => {
  const cluster = await ClusterProcess.start(t, { flags: ['--strict-reconfig-check=false'] })
  const { header } = await cluster.call(Put, { key, value: toBytes('acknowledged') })
  const { grpc } = await cluster.leader()
  const port = await reservePort(t)
  for (let i = 1; i <= 200; i++) {
    // Within a second, the same URL would get the ID of the removed member.
    const peerURLs = [`http://127.0.1.${i}:${port}`]
    const { member } = await grpc.call(MemberAdd, { peerURLs, isLearner: true })
    await grpc.call(MemberRemove, { ID: member!.ID })
  }
  await cluster.settled()
  await Promise.all(cluster.members.map((member) => member.kill()))
  const site = [cluster.member('m1'), cluster.member('m2')] as const
  rmSync(dataPaths(site[0].server.dataDir).db)
  prepareRecovery(site, header!.clusterId)
  await Promise.all(site.map((member) => member.start()))
  assert.equal(await valueAt(site[0]), 'acknowledged')
})

for (const directory of ['an empty directory', "a copy of its peer's"])
  void test(
    `a recovery goes on if a member has ${directory}, and says that writes may be missing`,
    { skip, ...tier('long', directory !== 'an empty directory') },
    async (t) => {
      const { behind, ahead, prepare } = await stage(t)
      ahead.wipe()
      if (directory !== 'an empty directory')
        cpSync(behind.server.dataDir, ahead.server.dataDir, { recursive: true })
      prepare([behind, ahead])
      await Promise.all([behind.start(), ahead.start()])
      assert.equal(await valueAt(behind), 'early')
      assert.deepEqual([doubtsOf(behind).length, doubtsOf(ahead).length], [1, 1])
    },
  )
