import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from './index.ts'

const { PutRequest, RangeRequest, TxnRequest, AuthUserAddRequest, MemberAddRequest } = etcdserverpb
const WRONG = [
  5,
  -1,
  0.5,
  NaN,
  5n,
  true,
  null,
  'text',
  {},
  [5],
  new ArrayBuffer(1),
  { length: -9 },
  { length: 0.5 },
]

const txnOf = (key: string): Uint8Array =>
  TxnRequest.encode({ success: [{ request: { case: 'requestPut', value: { key: Buffer.from(key) } } }] })

void test('a field of the wrong type affects no other message', () => {
  const expected = ['a', 'b', 'c'].map((key) => Uint8Array.from(txnOf(key)))
  for (const codec of [PutRequest, RangeRequest, TxnRequest, AuthUserAddRequest, MemberAddRequest]) {
    for (const { property } of codec.fields) {
      for (const value of WRONG) {
        const earlier = txnOf('a')
        try {
          codec.encode({ [property]: value })
        } catch {
          // Only the other messages matter.
        }
        assert.deepEqual([earlier, txnOf('b'), txnOf('c')], expected, `${codec.name}.${property}`)
      }
    }
  }
})
