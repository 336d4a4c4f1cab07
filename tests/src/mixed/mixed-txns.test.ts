// Transactions that releases of etcd apply differently leave the same data on all members.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { ClusterProcess, type GrpcClient, toBytes } from '@etcd-ts/testkit'
import { openFlags, ours, real, skipWithoutReal } from '../common/mixed-programs.ts'

const { Compact, Put, Range, Txn } = etcdserverpb.KVService
const { Alarm } = etcdserverpb.MaintenanceService
const { AlarmAction, AlarmType } = etcdserverpb

const putOp = (key: string) => ({ request: { case: 'requestPut', value: { key: toBytes(key) } } }) as const
const nestedPut = (key: string) =>
  ({ success: [{ request: { case: 'requestTxn', value: { success: [putOp(key)] } } }] }) as const

void test('ranges at bad revisions, and nested puts under NOSPACE', { skip: skipWithoutReal }, async (t) => {
  const cluster = await ClusterProcess.start(t, { programs: [real, ours, real], flags: openFlags })
  const [theirs, mine] = cluster.members.map(({ grpc }) => grpc) as [GrpcClient, GrpcClient]
  const exists = async (key: string) => (await mine.call(Range, { key: toBytes(key) })).count === 1
  const putAndRead = (key: string, revision: bigint) =>
    ({
      success: [putOp(key), { request: { case: 'requestRange', value: { key: toBytes('a'), revision } } }],
    }) as const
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
