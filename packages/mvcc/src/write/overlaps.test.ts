import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { runToCompletion } from '@etcd-ts/platform'
import { SeededRandom } from '@etcd-ts/testkit'
import { deleteOp, putOp, txnOp, txnRequest } from '../testing/test-store.ts'
import { checkTxn } from './checks.ts'
import { KeySet } from './key-set.ts'

const KEYS = 40

function randomRange(random: SeededRandom): etcdserverpb.DeleteRangeRequest {
  const key = 2 + random.below(KEYS)
  const rangeEnd = random.below(20) === 0 ? [0] : random.below(2) === 0 ? [] : [key - 1 + random.below(8)]
  return { key: Uint8Array.of(key), rangeEnd: Uint8Array.from(rangeEnd), prevKv: false }
}

function keysOf({ key, rangeEnd }: etcdserverpb.DeleteRangeRequest, openEnd: number): number[] {
  const end = (rangeEnd[0] ?? key[0]! + 1) || openEnd
  return Array.from({ length: end - key[0]! }, (_, i) => key[0]! + i)
}

/** etcd's `checkIntervals`. */
function writesOf(operations: etcdserverpb.RequestOp[]): {
  puts: number[]
  deleted: number[]
  isValid: boolean
} {
  const deleted = operations.flatMap(({ request }) =>
    request?.case === 'requestDeleteRange' ? keysOf(request.value, 0) : [],
  )
  const puts: number[] = []
  let isValid = true
  const put = (keys: number[]): void => {
    isValid &&= !keys.some((key) => puts.includes(key) || deleted.includes(key))
    puts.push(...keys)
  }
  for (const { request } of operations) {
    if (request?.case !== 'requestTxn') continue
    const branches = [request.value.success, request.value.failure].map(writesOf)
    isValid &&= branches.every((branch) => branch.isValid)
    put(branches.flatMap((branch) => branch.puts))
    deleted.push(...branches.flatMap((branch) => branch.deleted))
  }
  for (const { request } of operations) if (request?.case === 'requestPut') put([request.value.key[0]!])
  return { puts, deleted, isValid }
}

void test('the writes of random nested txns conflict exactly when they do in etcd', () => {
  const random = new SeededRandom(1)
  const branch = (depth: number): etcdserverpb.RequestOp[] =>
    Array.from({ length: random.below(5) }, () => {
      const kind = random.below(depth === 0 ? 2 : 3)
      if (kind === 0) return putOp(etcdserverpb.PutRequest.create({ key: randomRange(random).key }))
      return kind === 1
        ? deleteOp(randomRange(random))
        : txnOp(txnRequest(branch(depth - 1), branch(depth - 1)))
    })
  for (let round = 0; round < 5000; round++) {
    const txn = txnRequest(branch(3), branch(3))
    const check = (): void => runToCompletion(checkTxn(txn, 128))
    if (writesOf([txnOp(txn)]).isValid) check()
    else assert.throws(check, { reason: 'duplicateKey' })
  }
})

void test('a KeySet intersects a range if it has one of its keys', () => {
  const random = new SeededRandom(1)
  for (let round = 0; round < 1000; round++) {
    const set = new KeySet()
    const added: number[] = []
    for (let i = 0; i < 30; i++) {
      const range = randomRange(random)
      const keys = keysOf(range, 2 * KEYS)
      assert.equal(
        set.intersects(range),
        keys.some((key) => added.includes(key)),
      )
      set.add(range)
      added.push(...keys)
    }
  }
})
