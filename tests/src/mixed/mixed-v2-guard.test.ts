// etcd 3.6 and later crash on v2 requests. None may reach them, and v2 must keep working wherever they are absent.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  type ClusterMember,
  ClusterProcess,
  type EtcdRelease,
  type ServerProgram,
  eventually,
  findEtcd,
  ourServer,
  ourUtlCommand,
  skipWithout,
  tier,
  toBytes,
} from '@etcd-ts/testkit'
import { SOON_MS } from '../common/cluster-faults.ts'
import { type V2Answer, V2Client } from '../v2/v2-client.ts'

const FLAGS = ['--strict-reconfig-check=false']
const FORM = 'application/x-www-form-urlencoded'
const WITHHELD = /not replicating to a member whose release of etcd/

const ours = ourServer()

function etcd(release: EtcdRelease): ServerProgram {
  return findEtcd(release)!.server
}

function needs(...releases: EtcdRelease[]): { skip: string | false } {
  const reasons = releases.map((release) => skipWithout(findEtcd(release), `etcd ${release}`))
  return { skip: reasons.find((reason) => reason !== undefined) ?? false }
}

function v2(t: TestContext, member: ClusterMember): V2Client {
  return new V2Client(t, member.server.clientUrl)
}

function put(t: TestContext, member: ClusterMember, path: string, form = 'value=v'): Promise<V2Answer> {
  return v2(t, member).ask({ method: 'PUT', path: `/v2/keys${path}`, body: [form, FORM] })
}

async function assertWrites(t: TestContext, member: ClusterMember, path: string): Promise<void> {
  const { status, body } = await put(t, member, path)
  assert.ok(status < 300, body)
}

async function assertRefuses(t: TestContext, member: ClusterMember, cause: RegExp): Promise<void> {
  const { status, body } = await put(t, member, '/refused')
  assert.equal(status, 400, body)
  assert.match(body, /^\{"errorCode":191,"message":"The v2 store is read-only","cause":/)
  assert.match(body, cause)
}

/** Fails unless every running member applies a new entry, and so has survived all earlier ones. */
async function assertAllApply(cluster: ClusterProcess): Promise<void> {
  await cluster.call(etcdserverpb.KVService.Put, { key: toBytes('k'), value: toBytes('v') })
  await cluster.assertEqualHashes()
}

for (const release of ['3.6', '3.7'] as const) {
  void test(
    `etcd ${release} joins once the v2 data is deleted, and v2 is then read-only`,
    { ...needs(release), ...tier('long', release === '3.6') },
    async (t) => {
      const cluster = await ClusterProcess.start(t, { size: 1, flags: FLAGS })
      const leader = cluster.members[0]!
      await assertWrites(t, leader, '/dir/_hidden')
      const joiner = await cluster.announce({ program: etcd(release), learner: true })
      await leader.server.log.waitFor(/the new member must not run etcd 3\.6 or later/)
      await assertWrites(t, leader, '/dir/added')
      const started = joiner.start()
      assert.match(await leader.server.log.waitFor(WITHHELD), /delete all v2 keys/)
      await assertWrites(t, leader, '/dir/waiting')
      assert.ok(await v2(t, leader).event('DELETE', '/v2/keys/dir?recursive=true'))
      await started
      await cluster.promote(joiner)

      const runsEtcd = new RegExp(`member ${joiner.idHex} \\(.+\\) runs etcd ${release}\\.\\d+`)
      await assertRefuses(t, leader, runsEtcd)
      const body = ['{"user":"root","password":"pw"}', 'application/json'] as const
      const user = await v2(t, leader).ask({ method: 'PUT', path: '/v2/auth/users/root', body })
      assert.equal(user.status, 400)
      assert.match(user.body, runsEtcd)
      assert.ok(await v2(t, leader).event('GET', '/v2/keys/?quorum=true'))
      await joiner.stop()
      await assertRefuses(t, leader, runsEtcd)
      await joiner.start()
      await assertAllApply(cluster)

      await cluster.moveLeader(leader)
      await cluster.remove(joiner)
      await assertWrites(t, leader, '/again')
    },
  )
}

void test(
  'a member that has never connected prevents only the first write, unless --enable-v2 is set',
  tier('long'),
  async (t) => {
    const cluster = await ClusterProcess.create(t, { flags: FLAGS })
    const [first, second, third] = cluster.members as [ClusterMember, ClusterMember, ClusterMember]
    await Promise.all([first.start(), second.start()])
    await assertWrites(t, first, '/before-all-have-started')
    await third.start()
    await eventually('cluster version 3.5', SOON_MS, async () => {
      const { body } = await v2(t, first).ask({ method: 'GET', path: '/version' })
      return body.includes('"etcdcluster":"3.5.0"') || undefined
    })
    assert.ok(await v2(t, first).event('DELETE', '/v2/keys/before-all-have-started'))
    await cluster.announce({ learner: true })
    await third.kill()
    await first.server.restart()
    await cluster.moveLeader(first)
    await assertWrites(t, first, '/remembered')

    await first.stop()
    writeFileSync(join(first.server.dataDir, 'member', 'peer-releases.json'), '{"torn')
    await first.start()
    await cluster.moveLeader(first)
    await assertWrites(t, first, '/remembered')
    assert.ok(await v2(t, first).event('DELETE', '/v2/keys/remembered'))
    await assertRefuses(t, first, new RegExp(`member ${third.idHex} \\(m3\\) has not connected yet`))
    first.server.flags = [...FLAGS, '--enable-v2']
    await first.server.restart()
    await cluster.moveLeader(first)
    await assertWrites(t, first, '/requested')
  },
)

void test('a v2 write that etcd 3.5 forwards does not reach etcd 3.7', needs('3.5', '3.7'), async (t) => {
  const flags = [...FLAGS, '--enable-v2']
  const cluster = await ClusterProcess.start(t, { programs: [ours, etcd('3.5')], flags })
  const [leader, old] = cluster.members as [ClusterMember, ClusterMember]
  await cluster.moveLeader(leader)
  await cluster.settled()
  const joiner = await cluster.join({ program: etcd('3.7'), flags: FLAGS })
  // etcd 3.5 has published its URLs as a v2 request, which 3.7 would have skipped.
  const members = await eventually('the new member has published its URLs', SOON_MS, async () => {
    const list = await joiner.grpc.call(etcdserverpb.ClusterService.MemberList, {})
    return list.members.some(({ name }) => name === joiner.name) ? list.members : undefined
  })
  assert.deepEqual(
    members.flatMap(({ clientURLs }) => clientURLs).sort(),
    cluster.members.map(({ server }) => server.clientUrl).sort(),
  )
  assert.match(
    (await v2(t, joiner).ask({ method: 'GET', path: '/version' })).body,
    /"etcdcluster":"3\.\d\.0"/,
  )

  put(t, old, '/forwarded').catch(() => undefined) // never answered
  await leader.server.log.waitFor(/dropped a v2 request that another member forwarded/)
  await assertAllApply(cluster)
  assert.equal(await v2(t, leader).event('GET', '/v2/keys/forwarded'), undefined)
})

void test(
  'members that replace etcd 3.7 agree on v2 indexes, and spare one that goes back',
  { ...needs('3.7'), ...tier('long') },
  async (t) => {
    // Snapshots at different times give each member's v2 store a different index.
    const cluster = await ClusterProcess.create(t, { program: etcd('3.7'), flags: FLAGS })
    const [first, second, third] = cluster.members as [ClusterMember, ClusterMember, ClusterMember]
    third.server.flags = [...FLAGS, '--snapshot-count=1']
    await cluster.start()
    for (const member of cluster.members) {
      await assertAllApply(cluster)
      await member.stop()
      member.server.program = ours
      await member.start()
      if (member === first) await assertRefuses(t, first, /runs etcd 3\.7/)
    }
    await cluster.moveLeader(first)
    await assertAllApply(cluster)
    const created = await v2(t, first).event('PUT', '/v2/keys/lock', 'value=a')
    const index = created!.node.modifiedIndex
    for (const member of cluster.members)
      assert.equal((await v2(t, member).event('GET', '/v2/keys/lock?quorum=true'))?.node.modifiedIndex, index)
    assert.ok(await v2(t, second).event('DELETE', `/v2/keys/lock?prevIndex=${index}`))
    for (const member of cluster.members) {
      const event = await v2(t, member).event('GET', `/v2/keys/lock?wait=true&waitIndex=${index + 1}`)
      assert.deepEqual([event?.action, event?.node.modifiedIndex], ['compareAndDelete', index + 1])
    }

    // While the member is down, nobody can know that it will return as etcd.
    await third.stop()
    const [node, ...utl] = ourUtlCommand()
    execFileSync(node!, [...utl, 'migrate', `--data-dir=${third.server.dataDir}`, '--target-version=3.7'], {
      stdio: 'pipe',
    })
    await assertWrites(t, second, '/while-down')
    third.server.program = etcd('3.7')
    third.server.spawn()
    await first.server.log.waitFor(WITHHELD)
    await assertRefuses(t, first, /runs etcd 3\.7/)
    await third.stop()
    assert.equal(third.server.log.find(/panic/), undefined)
    third.server.program = ours
    await third.start()
    assert.ok(await v2(t, third).event('GET', '/v2/keys/while-down?quorum=true'))
    await assertWrites(t, first, '/again')
  },
)

void test(
  'a downgrade to 3.5 leaves equal v2 indexes, and a history without gaps',
  { ...needs('3.6'), ...tier('long') },
  async (t) => {
    const cluster = await ClusterProcess.create(t, { size: 2, program: etcd('3.6'), flags: FLAGS })
    const [first, second] = cluster.members as [ClusterMember, ClusterMember]
    second.server.flags = [...FLAGS, '--snapshot-count=1']
    await cluster.start()
    // The restart publishes the member again, which a rebuilt v2 store does not count.
    await first.server.restart()
    for (let i = 0; i < 3; i++) await assertAllApply(cluster)
    for (const member of cluster.members) {
      await member.stop()
      member.server.program = ours
    }
    await cluster.start()
    const downgrade = { action: etcdserverpb.DowngradeAction.ENABLE, version: '3.5' }
    await first.grpc.call(etcdserverpb.MaintenanceService.Downgrade, downgrade)
    await eventually('cluster version 3.5', SOON_MS, async () => {
      const { body } = await v2(t, first).ask({ method: 'GET', path: '/version' })
      return body.includes('"etcdcluster":"3.5.0"') || undefined
    })
    const index = (await v2(t, first).event('PUT', '/v2/keys/lock', 'value=a'))!.node.modifiedIndex
    assert.equal((await v2(t, second).event('GET', '/v2/keys/lock?quorum=true'))?.node.modifiedIndex, index)
    const { body } = await v2(t, first).ask({ method: 'GET', path: '/v2/keys/lock?wait=true&waitIndex=1' })
    assert.match(body, new RegExp(`history has been cleared \\[${index - 1}/1]`))
  },
)

void test('a member keeps a copy of the v2 data that a snapshot discards', async (t) => {
  const flags = [...FLAGS, '--snapshot-count=2', '--snapshot-catchup-entries=1']
  const cluster = await ClusterProcess.start(t, { size: 1, flags })
  const leader = cluster.members[0]!
  await assertWrites(t, leader, '/precious')
  const learner = await cluster.join({ learner: true })
  await learner.stop()
  assert.ok(await v2(t, leader).event('DELETE', '/v2/keys/precious'))
  // A leader keeps its log for a while after it has sent a snapshot, but not across a restart.
  await leader.server.restart()
  const from = leader.server.log.lines.length
  for (let i = 0; i < 4; i++) await assertAllApply(cluster)
  await leader.server.log.waitFor(/saved snapshot/, { from })
  await learner.start()
  await learner.server.log.waitFor(/saved a copy of this member's/)
  const path = join(learner.server.dataDir, 'member', 'discarded-v2-store.json')
  assert.match(readFileSync(path, 'utf8'), /"Path":"\/1\/precious"/)
})
