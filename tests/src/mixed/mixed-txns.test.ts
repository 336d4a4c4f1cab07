// Transactions that releases of etcd apply differently leave the same data on all members.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  ClusterProcess,
  type GrpcClient,
  findEtcd,
  realServer,
  skipWithout,
  tier,
  toBytes,
} from '@etcd-ts/testkit'
import { QUICK_PASSWORDS, addRole, addUser, enableAuth, signIn, signInAtAll } from '../auth/users.ts'
import { openFlags, ours, real, skipWithoutReal } from '../common/mixed-programs.ts'

const { Compact, Put, Range, Txn } = etcdserverpb.KVService
const { Alarm } = etcdserverpb.MaintenanceService
const { AlarmAction, AlarmType } = etcdserverpb

const putOp = (key: string) => ({ request: { case: 'requestPut', value: { key: toBytes(key) } } }) as const
const nestedPut = (key: string) =>
  ({ success: [{ request: { case: 'requestTxn', value: { success: [putOp(key)] } } }] }) as const

const putAndRead = (key: string, revision: bigint) =>
  ({
    success: [putOp(key), { request: { case: 'requestRange', value: { key: toBytes('a'), revision } } }],
  }) as const

void test('ranges at bad revisions, and nested puts under NOSPACE', { skip: skipWithoutReal }, async (t) => {
  const cluster = await ClusterProcess.start(t, { programs: [real, ours, real], flags: openFlags })
  const [theirs, mine] = cluster.members.map(({ grpc }) => grpc) as [GrpcClient, GrpcClient]
  const exists = async (key: string) => (await mine.call(Range, { key: toBytes(key) })).count === 1
  await cluster.leader()
  for (let i = 0; i < 4; i++) await mine.call(Put, { key: toBytes('a') })
  await mine.call(Compact, { revision: 3n })

  await assert.rejects(mine.call(Txn, putAndRead('compacted', 2n)), /compacted/)
  await assert.rejects(mine.call(Txn, putAndRead('future', 99n)), /future revision/)
  await mine.call(Txn, putAndRead('readable', 4n))
  assert.deepEqual(
    [await exists('compacted'), await exists('future'), await exists('readable')],
    [false, false, true],
  )
  await cluster.assertEqualHashes()

  const alarm = { memberID: cluster.members[0]!.id, alarm: AlarmType.NOSPACE }
  await mine.call(Alarm, { ...alarm, action: AlarmAction.ACTIVATE })
  await theirs.call(Txn, nestedPut('through etcd'))
  await assert.rejects(mine.call(Txn, nestedPut('through ours')), /database space exceeded/)
  assert.deepEqual([await exists('through etcd'), await exists('through ours')], [true, false])
  await cluster.assertEqualHashes()

  await theirs.call(Alarm, { ...alarm, action: AlarmAction.DEACTIVATE })
  await mine.call(Txn, nestedPut('disarmed'))
  await cluster.assertEqualHashes()
})

// etcd 3.7 rejects such a txn on every member, and 3.4 only on the one that was asked.
for (const [release, program, flags] of [
  ['3.4', realServer(), openFlags],
  ['3.7', findEtcd('3.7')?.server, ['--strict-reconfig-check=false']],
] as const) {
  const skip = skipWithout(program, `etcd ${release}`)
  void test(
    `under our leader, a bad revision sent to etcd ${release} writes on no member`,
    { skip },
    async (t) => {
      const cluster = await ClusterProcess.start(t, { programs: [ours], flags })
      const mine = cluster.members[0]!
      for (let i = 0; i < 4; i++) await mine.grpc.call(Put, { key: toBytes('a') })
      await mine.grpc.call(Compact, { revision: 3n })
      await cluster.join({ program: program! })
      await cluster.moveLeader(mine)

      for (const { grpc } of cluster.members) {
        await assert.rejects(grpc.call(Txn, putAndRead('bad', 2n)), /compacted/)
        await assert.rejects(grpc.call(Txn, putAndRead('bad', -2n)), /compacted/)
        await assert.rejects(grpc.call(Txn, putAndRead('bad', 99n)), /future revision/)
        const { responses } = await grpc.call(Txn, putAndRead('good', 4n))
        assert.deepEqual(
          responses.map(({ response }) => response?.case),
          ['responsePut', 'responseRange'],
        )
      }
      assert.equal((await mine.grpc.call(Range, { key: toBytes('bad') })).count, 0)
      await cluster.assertEqualHashes()
    },
  )
}

// Up to 3.6, etcd checks the permission for a top-level range only on the member that was asked.
const etcd36 = findEtcd('3.6')?.server
void test(
  'a txn with a range that its user may not read writes on no member',
  { skip: skipWithout(etcd36, 'etcd 3.6') },
  async (t) => {
    const flags = ['--strict-reconfig-check=false', QUICK_PASSWORDS]
    const cluster = await ClusterProcess.start(t, { programs: [ours, etcd36!, etcd36!], flags })
    const mine = cluster.members[0]!
    await cluster.moveLeader(mine)
    await addRole(mine.grpc, 'writer', [['WRITE', 'denied']])
    await addUser(mine.grpc, 'writer', 'writer')
    await enableAuth(mine.grpc)
    await signInAtAll(cluster.members)
    for (const { grpc } of cluster.members) {
      const metadata = { token: await signIn(grpc, 'writer') }
      await assert.rejects(grpc.call(Txn, putAndRead('denied', 0n), { metadata }), /permission denied/)
      for (const other of cluster.members)
        assert.equal((await other.grpc.call(Range, { key: toBytes('denied') })).count, 0)
    }
    await cluster.assertEqualHashes()
  },
)

// etcd's search for the permission on c stops at the one on a. A txn this deep is decoded in steps.
void test(
  'an inverted range deep in a txn is permitted on every member',
  { skip: skipWithout(etcd36, 'etcd 3.6'), ...tier('long') },
  async (t) => {
    const cluster = await ClusterProcess.start(t, {
      programs: [ours, etcd36!],
      flags: [QUICK_PASSWORDS, '--max-txn-ops=1000'],
    })
    const mine = cluster.members[0]!
    await cluster.moveLeader(mine)
    await addRole(mine.grpc, 'app', [
      ['READWRITE', 'a'],
      ['READWRITE', 'c'],
    ])
    await addUser(mine.grpc, 'app', 'app')
    await enableAuth(mine.grpc)
    await signInAtAll(cluster.members)
    let txn: etcdserverpb.TxnRequestInit = {
      compare: [{ key: toBytes('c'), rangeEnd: toBytes('a') }],
      success: [putOp('a')],
    }
    for (let i = 0; i < 200; i++) txn = { success: [{ request: { case: 'requestTxn', value: txn } }] }
    for (const { grpc } of cluster.members)
      await grpc.bytes(Txn.path, Txn.request.encode(txn), { metadata: { token: await signIn(grpc, 'app') } })
    assert.equal((await cluster.assertEqualHashes()).revision, 3)
  },
)
