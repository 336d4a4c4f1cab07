import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { runToCompletion } from '@etcd-ts/platform'
import { EMPTY_DATABASE_BYTES, Quota, putCost, txnCost } from './quota.ts'

const put = etcdserverpb.PutRequest.create({ key: Buffer.from('abc'), value: Buffer.from('de') })
const putOp: etcdserverpb.RequestOp = { request: { case: 'requestPut', value: put } }

void test('a put costs its key, its value and a fixed overhead', () => assert.equal(putCost(put), 256 + 5))

void test('a txn costs its dearer branch, nested ones included', () => {
  const nested = etcdserverpb.TxnRequest.create({ success: [putOp, putOp] })
  const txn = etcdserverpb.TxnRequest.create({
    success: [putOp],
    failure: [putOp, { request: { case: 'requestTxn', value: nested } }],
  })
  assert.equal(runToCompletion(txnCost(txn)), 3 * 261)
})

/** A quota over figures that the test sets. */
function quotaOf(quotaBackendBytes: number, backendBatchLimit = 10_000) {
  const state = {
    nowMs: 0,
    rowBytes: 900,
    keptTombstoneBytes: 0,
    isCompacting: false,
    reclaimableBytes: 0,
    addressRoomBytes: Infinity,
  }
  const quota = new Quota({
    config: { quotaBackendBytes, backendBatchIntervalMs: 100, backendBatchLimit },
    clock: { monotonicMs: () => state.nowMs },
    store: state,
    proposals: { bytes: 50 },
    backend: {
      metadataBytes: () => 100 - EMPTY_DATABASE_BYTES,
      reclaimableBytes: () => state.reclaimableBytes,
      roomBytes: () => state.addressRoomBytes,
      size: () => 0,
      capacity: () => Infinity,
    },
  })
  return { quota, state }
}

void test('a write that would reach the quota is rejected, and one without cost never is', () => {
  const { quota, state } = quotaOf(2000)
  assert.deepEqual([quota.allows(1000), quota.allows(999)], [false, true])
  state.rowBytes = 5000
  state.nowMs += 1000
  assert.deepEqual([quota.allows(1), quota.allows(0)], [false, true])
})

void test('a burst passes the quota for two batch intervals, but no single write exceeds it', () => {
  const { quota, state } = quotaOf(2000)
  assert.equal(quota.allows(999), true)
  state.rowBytes = 5000
  state.nowMs = 200
  assert.deepEqual([quota.allows(2000), quota.allows(1999)], [false, true])
  state.nowMs++
  assert.equal(quota.allows(1), false)
})

void test('a burst goes on for ten batch intervals while it is within a tenth of the quota', () => {
  const { quota, state } = quotaOf(2000)
  assert.equal(quota.allows(1), true)
  state.rowBytes = 2000
  state.nowMs = 1000
  assert.deepEqual([quota.allows(101), quota.allows(99)], [false, true])
  state.nowMs++
  assert.equal(quota.allows(1), false)
})

for (const { batchLimit, burstBytes } of [
  { batchLimit: 1, burstBytes: 0 },
  { batchLimit: 3, burstBytes: 20_000 },
  { batchLimit: 10_000, burstBytes: 64 * 2 ** 20 },
]) {
  void test(`with a batch limit of ${batchLimit}, a burst ends ${burstBytes} bytes past the quota`, () => {
    const { quota, state } = quotaOf(100_000, batchLimit)
    assert.equal(quota.allows(1), true)
    state.rowBytes = 100_000 + burstBytes - 10_101
    assert.equal(quota.allows(10_000), true)
    state.rowBytes++
    assert.equal(quota.allows(10_000), false)
  })
}

void test('a running compaction lifts the time limit of a burst, but not its size limit', () => {
  const { quota, state } = quotaOf(1000)
  state.isCompacting = true
  assert.equal(quota.allows(500), true)
  state.rowBytes += 10_000 * 500
  assert.equal(quota.allows(500), false)
  Object.assign(state, { rowBytes: 900, isCompacting: false })
  assert.equal(quota.allows(500), false)
})

void test('a negative number means no limit', () => {
  const { quota, state } = quotaOf(-1)
  state.rowBytes = 2 ** 50
  assert.equal(quota.allows(1), true)
})

void test('the address space limits a larger quota, even in a burst, and counts pending proposals', () => {
  const { quota, state } = quotaOf(-1)
  state.addressRoomBytes = 1050
  assert.deepEqual([quota.allows(999), quota.allows(1000), quota.roomBytes], [true, false, 1050])
})

for (const { name, limit, rowBytes, size } of [
  { name: 'includes reclaimable space', limit: 10_000, rowBytes: 900, size: 6000 },
  { name: 'includes it only up to 75% of the quota', limit: 10_000, rowBytes: 4900, size: 7500 },
  { name: 'is the size in use beyond that', limit: 10_000, rowBytes: 7900, size: 8000 },
  { name: 'includes all of it without a quota', limit: -1, rowBytes: 7900, size: 13_000 },
]) {
  void test(`the reported size ${name}`, () => {
    const { quota, state } = quotaOf(limit)
    Object.assign(state, { rowBytes, reclaimableBytes: 5000 })
    assert.deepEqual([quota.sizeBytes, quota.inUseBytes], [size, rowBytes + 100])
  })
}
