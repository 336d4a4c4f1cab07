import assert from 'node:assert/strict'
import { test } from 'node:test'
import { appendToTxn, decodeOutline, decodeProposal, etcdserverpb } from './index.ts'

const { InternalRaftRequest } = etcdserverpb

void test('the top level of a complex txn is read and extended without its nested txns', () => {
  const key = Uint8Array.of(1)
  const range = { request: { case: 'requestRange', value: { key, revision: 5n } } } as const
  const entryOf = (nestedRanges: number, ...more: etcdserverpb.RequestOpInit[]): Uint8Array => {
    const value = { success: Array.from({ length: nestedRanges }, () => range) }
    const success = [{ request: { case: 'requestTxn', value } } as const, range, ...more]
    return InternalRaftRequest.encode({
      header: { ID: 1n, username: 'a' },
      txn: { compare: [{ key }], success, failure: [range] },
    })
  }
  assert.deepEqual(decodeOutline(entryOf(3000)), decodeProposal(entryOf(0)))
  assert.deepEqual(
    decodeProposal(appendToTxn(entryOf(3000), { success: [range] })),
    decodeProposal(entryOf(3000, range)),
  )
})
