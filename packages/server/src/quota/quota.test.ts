import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { Quota, putCost, txnCost } from './quota.ts'

const put = etcdserverpb.PutRequest.create({ key: Buffer.from('abc'), value: Buffer.from('de') })
const putOp: etcdserverpb.RequestOp = { request: { case: 'requestPut', value: put } }

void test('a put costs its key, its value and a fixed overhead', () => assert.equal(putCost(put), 256 + 5))

void test('a txn costs its dearer branch, nested ones included', () => {
  const nested = etcdserverpb.TxnRequest.create({ success: [putOp, putOp] })
  const txn = etcdserverpb.TxnRequest.create({
    success: [putOp],
    failure: [putOp, { request: { case: 'requestTxn', value: nested } }],
  })
  assert.equal(txnCost(txn), 3 * 261)
})

void test('a write that would reach the quota is rejected, and one without cost never is', () => {
  let size = 1000
  const quota = new Quota(2000, { sizeProjected: () => size, capacity: () => Infinity })
  assert.equal(quota.allows(999), true)
  assert.equal(quota.allows(1000), false)
  size = 5000
  assert.equal(quota.allows(1), false)
  assert.equal(quota.allows(0), true)
})

void test('a negative number means no limit', () => {
  assert.equal(new Quota(-1, { sizeProjected: () => 2 ** 50, capacity: () => Infinity }).allows(1), true)
})

void test("the backend's capacity limits a larger quota", () => {
  const quota = new Quota(-1, { sizeProjected: () => 1000, capacity: () => 2000 })
  assert.deepEqual([quota.allows(999), quota.allows(1000)], [true, false])
})
