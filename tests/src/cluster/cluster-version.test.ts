// The cluster version and the storage version, among our members and together with etcd 3.5, 3.6 and 3.7.
import assert from 'node:assert/strict'
import { test } from 'node:test'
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
import { runWell } from '../ctl/run-tool.ts'

const { ClusterService, DowngradeAction, KVService, MaintenanceService } = etcdserverpb

const WAIT_MS = 60_000
const ours = ourServer()
const skip = skipWithout(findEtcd('3.5') && findEtcd('3.6') && findEtcd('3.7'), 'etcd 3.5 to 3.7') ?? false

function etcd(release: EtcdRelease): ServerProgram {
  return findEtcd(release)!.server
}

function flagsOf(program: ServerProgram): string[] {
  const prefix = program.title === 'etcd 3.5' ? 'experimental-' : ''
  return ['--strict-reconfig-check=false', `--${prefix}downgrade-check-time=200ms`]
}

async function versionsAt(url: string): Promise<Record<string, string>> {
  return (await (await fetch(`${url}/version`)).json()) as Record<string, string>
}

/** Waits until all members report `release` as their cluster version and, except etcd 3.5, as their storage version. */
async function reaches(cluster: ClusterProcess, release: EtcdRelease): Promise<void> {
  const expected = `${release}.0`
  for (const { name, server } of cluster.members) {
    await eventually(`version ${release} on ${name}`, WAIT_MS, async () => {
      const { etcdcluster, storage = expected } = await versionsAt(server.clientUrl)
      return (etcdcluster === expected && storage === expected) || undefined
    })
  }
}

async function downgrade(
  member: ClusterMember,
  action: keyof typeof DowngradeAction,
  version = '',
): Promise<string> {
  const request = { action: DowngradeAction[action], version }
  return (await member.grpc.call(MaintenanceService.Downgrade, request)).version
}

async function downgradeEnds({ peerUrl }: ClusterMember): Promise<void> {
  await eventually('the end of the downgrade', WAIT_MS, async () => {
    const response = await fetch(`${peerUrl}/downgrade/enabled`)
    return (await response.text()) === 'false' || undefined
  })
}

/** Restarts a member on its data as etcd of `release`, or as etcd-ts that announces `release`. */
async function restartAs(member: ClusterMember, kind: 'etcd' | 'ours', release: EtcdRelease): Promise<void> {
  const { server } = member
  await member.stop()
  if (kind === 'etcd' && server.program === ours)
    await runWell(ourUtlCommand(), 'migrate', `--data-dir=${server.dataDir}`, `--target-version=${release}`)
  server.program = kind === 'etcd' ? etcd(release) : ours
  server.flags = [
    ...flagsOf(server.program),
    ...(kind === 'ours' ? [`--cluster-version-max=${release}`] : []),
  ]
  await member.start()
}

void test('the version rises above 3.5 only on request, and falls again only by a downgrade', async (t) => {
  const cluster = await ClusterProcess.start(t, { size: 1, program: ours })
  const member = cluster.member('m1')
  await reaches(cluster, '3.5')
  assert.equal(await downgrade(member, 'CANCEL'), '3.5.0')

  await restartAs(member, 'ours', '3.7')
  await reaches(cluster, '3.7')

  await restartAs(member, 'ours', '3.6')
  await member.server.log.waitFor(/the cluster version is above --cluster-version-max/)
  assert.equal((await versionsAt(member.server.clientUrl))['etcdserver'], '3.7.4')
  assert.equal((await versionsAt(member.peerUrl))['etcdserver'], '3.6.0')
  assert.equal(await downgrade(member, 'ENABLE', '3.6'), '3.7')
  await reaches(cluster, '3.6')
  await downgradeEnds(member)
})

void test('a migration to 3.4 ends the downgrade, so that the version can rise again', async (t) => {
  const cluster = await ClusterProcess.start(t, { size: 1, program: ours })
  const member = cluster.member('m1')
  await downgrade(member, 'ENABLE', '3.4')
  await member.server.log.waitFor(/The server is ready to downgrade/)
  await member.stop()
  await runWell(ourUtlCommand(), 'migrate', `--data-dir=${member.server.dataDir}`, '--target-version=3.4')
  await member.start()
  await reaches(cluster, '3.5')
})

void test('etcd 3.7 learns the client URLs of members that started before it', { skip }, async (t) => {
  const cluster = await ClusterProcess.create(t, { programs: [ours, ours, etcd('3.7')] })
  await Promise.all([cluster.member('m1').start(), cluster.member('m2').start()])
  await cluster.start()
  await eventually('all client URLs', WAIT_MS, async () => {
    const { members } = await cluster.member('m3').grpc.call(ClusterService.MemberList, {})
    return members.every(({ clientURLs }) => clientURLs.length > 0) || undefined
  })
})

const leaderOrders = [
  ['ours', 'etcd'],
  ['etcd', 'ours'],
] as const

for (const [first, second] of leaderOrders) {
  void test(
    `a downgrade to 3.6 that ${first} leads, and to 3.5 that ${second} leads`,
    { skip, ...tier('long') },
    async (t) => {
      const programs = [ours, etcd('3.7'), etcd('3.7')]
      const cluster = await ClusterProcess.start(t, { programs, flags: flagsOf })
      const members = { ours: cluster.member('m1'), etcd: cluster.member('m2') }
      const lower = async (leader: ClusterMember, release: EtcdRelease): Promise<void> => {
        await cluster.moveLeader(leader)
        await downgrade(leader, 'ENABLE', release)
        await reaches(cluster, release)
        await cluster.call(KVService.Put, { key: toBytes(release) })
      }
      await cluster.moveLeader(members.etcd)
      await reaches(cluster, '3.7')

      await lower(members[first], '3.6')
      assert.equal(await downgrade(members.etcd, 'CANCEL'), '3.6')
      await reaches(cluster, '3.7')

      await lower(members[first], '3.6')
      for (const member of cluster.members)
        await restartAs(member, member === members.ours ? 'ours' : 'etcd', '3.6')
      await cluster.moveLeader(members[first])
      await downgradeEnds(members[first])

      await lower(members[second], '3.5')
      for (const member of cluster.members) await restartAs(member, 'etcd', '3.5')
      await cluster.assertEqualHashes()
      assert.equal((await cluster.call(KVService.Range, { key: toBytes('3.5') })).kvs.length, 1)
    },
  )
}

void test('etcd 3.6 joins after a downgrade, and never sees the version before it', { skip }, async (t) => {
  const flags = [...flagsOf(ours), '--cluster-version-max=3.7']
  const cluster = await ClusterProcess.start(t, { size: 1, program: ours, flags })
  await reaches(cluster, '3.7')
  await downgrade(cluster.member('m1'), 'ENABLE', '3.6')
  await reaches(cluster, '3.6')
  // etcd does not join during a downgrade. The version cannot rise again while the new member has not started.
  const joiner = await cluster.announce({ program: etcd('3.6'), flags: [], learner: true })
  await downgrade(cluster.member('m1'), 'CANCEL')
  await joiner.start()
  await reaches(cluster, '3.6')
})
