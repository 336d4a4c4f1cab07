// Members of one program join a cluster of the other, lead it, follow it and leave it.
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  type ClusterMember,
  ClusterProcess,
  LeaseClient,
  ManualScope,
  type ServerProgram,
  eventually,
  fromBytes,
  toBytes,
} from '@etcd-ts/testkit'
import {
  WRITES_BEFORE_SNAPSHOTS,
  assertEqualPairs,
  fill,
  ours,
  quickFlags,
  real,
  skipWithoutReal,
  writesThatCutTheLog,
} from '../common/mixed-programs.ts'

const { LeaseGrant, LeaseRevoke } = etcdserverpb.LeaseService
const LEASE_TTL = 3600
const LEASE_KEYS = ['lease b', 'lease a', 'lease c']

const SNAPSHOT_SENT = /sent database snapshot|sent merged snapshot/

for (const { host, guest, title } of [
  { host: real, guest: ours, title: 'a cluster of real etcd, and a guest of ours' },
  { host: ours, guest: real, title: 'a cluster of ours, and a guest of real etcd' },
]) {
  void describe(title, { skip: skipWithoutReal }, () => joinSuite(host, guest))
}

function joinSuite(host: ServerProgram, guest: ServerProgram): void {
  const scope = new ManualScope()
  let cluster: ClusterProcess
  after(() => scope.end())
  before(async () => {
    cluster = await ClusterProcess.start(scope, { program: host, flags: quickFlags })
  })

  for (const catchUp of ['log', 'snapshot'] as const) {
    for (const role of ['learner', 'voter'] as const) {
      void test(`joins as a ${role} and catches up from the ${catchUp}`, async (t) => {
        const leaseId = await leaseWithKeys(cluster)
        // The first entry does not come back for the voter.
        const isCut = catchUp === 'snapshot' && role === 'learner'
        await fill(t, cluster, isCut ? WRITES_BEFORE_SNAPSHOTS : 100)
        const sentBefore = snapshotsSent(cluster)
        const member = await cluster.join({ program: guest, learner: role === 'learner' })
        await assertEqualPairs(cluster)
        if (catchUp === 'snapshot') await moreSnapshotsSent(cluster, sentBefore)
        else assert.equal(snapshotsSent(cluster), sentBefore)
        if (role === 'learner') {
          const { isLearner } = await member.status()
          assert.equal(isLearner, true)
          await cluster.promote(member)
        }
        await assertKnowsLease(member, leaseId)
        await fill(t, cluster, 60)
        await cluster.assertEqualHashes()
        await member.server.restart()
        await assertKnowsLease(member, leaseId)
        // The lease's keys are deleted everywhere, in the same order.
        if (role === 'voter') await member.grpc.call(LeaseRevoke, { ID: leaseId })
        await fill(t, cluster, 60)
        await cluster.assertEqualHashes()
        await cluster.remove(member)
      })
    }
  }

  void test('leads the others, under writes', async (t) => {
    const member = await cluster.join({ program: guest })
    await cluster.moveLeader(member)
    await fill(t, cluster, 400)
    assert.equal(await cluster.leader(), member)
    await cluster.assertEqualHashes()
    // A member that was away gets the missing entries from the leader's log.
    const [away] = await cluster.followers()
    assert.ok(away !== undefined)
    await away.kill()
    await fill(t, cluster, 50)
    await away.start()
    await cluster.assertEqualHashes()
    // Compactions and deletes under this leader.
    const { Put, DeleteRange, Compact } = etcdserverpb.KVService
    const { header } = await cluster.call(Put, { key: Buffer.from('last'), value: Buffer.from('x') })
    await cluster.call(Compact, { revision: BigInt((header?.revision ?? 0) - 100) })
    await cluster.call(DeleteRange, { key: Buffer.from('fill 1'), rangeEnd: Buffer.from('fill 2') })
    await assertEqualPairs(cluster)
    await cluster.assertEqualHashes()
    await cluster.remove(member)
    await cluster.leader({ except: member })
    await fill(t, cluster, 100)
    await cluster.assertEqualHashes()
  })

  void test('a follower that was away for long gets a snapshot from a leader of the other program', async (t) => {
    const member = await cluster.join({ program: guest })
    await cluster.moveLeader(member)
    const [away] = await cluster.followers()
    assert.ok(away !== undefined)
    await away.kill()
    const sentBefore = snapshotsSent(cluster)
    await fill(t, cluster, writesThatCutTheLog(guest))
    await away.start()
    await cluster.assertEqualHashes()
    await moreSnapshotsSent(cluster, sentBefore)
    await away.server.restart()
    await cluster.assertEqualHashes()
    await cluster.remove(member)
  })
}

async function leaseWithKeys(cluster: ClusterProcess): Promise<bigint> {
  const { ID } = await cluster.call(LeaseGrant, { TTL: BigInt(LEASE_TTL) })
  for (const key of LEASE_KEYS) {
    await cluster.call(etcdserverpb.KVService.Put, { key: toBytes(key), lease: ID })
  }
  return ID
}

/** Asserts that a member has a lease, and that a voter reports the leader's view of it. */
async function assertKnowsLease(member: ClusterMember, leaseId: bigint): Promise<void> {
  const client = new LeaseClient(member.endpoint)
  try {
    assert.ok((await client.leases()).includes(leaseId))
    if (!member.isVoter) return
    const { grantedTTL, TTL, keys } = await client.timeToLive(leaseId)
    assert.deepEqual([Number(grantedTTL), keys.map(fromBytes).sort()], [LEASE_TTL, [...LEASE_KEYS].sort()])
    assert.ok(TTL > 0n && TTL <= grantedTTL, `${TTL} seconds are left`)
  } finally {
    client.close()
  }
}

/** Polls the log, because a line may arrive after the event that it reports. */
async function moreSnapshotsSent(cluster: ClusterProcess, before: number): Promise<void> {
  await eventually('a member to send a snapshot', 120_000, () =>
    Promise.resolve(snapshotsSent(cluster) > before || undefined),
  )
}

function snapshotsSent(cluster: ClusterProcess): number {
  let sent = 0
  for (const { server } of cluster.members) {
    sent += server.log.lines.filter((line) => SNAPSHOT_SENT.test(line)).length
  }
  return sent
}
