import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { checkMessage } from './messages.ts'

const { DeleteRangeRequest, TxnRequest } = etcdserverpb

void test('text in place of bytes is rejected at any depth, unless it is empty', () => {
  const value = { key: 'a', rangeEnd: 'b' }
  assert.throws(() => checkMessage(DeleteRangeRequest, value), /"key" must be a Uint8Array/)
  assert.throws(
    () => checkMessage(TxnRequest, { success: [{ request: { case: 'requestDeleteRange', value } }] }),
    /"key" must be/,
  )
  assert.throws(
    () => checkMessage(TxnRequest, { compare: [{ targetUnion: { case: 'value', value: 'v' } }] }),
    /"value" must be/,
  )
  checkMessage(DeleteRangeRequest, { key: Buffer.from('a'), rangeEnd: '' })
})
