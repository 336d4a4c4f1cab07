import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { ProposalField, decodeSent, encodeProposal, envelopeOf } from './entry-codec.ts'
import { RequestIds } from './request-id.ts'

const put = etcdserverpb.PutRequest.create({
  key: Uint8Array.from([107, 49]),
  value: Uint8Array.from([118, 49]),
  lease: 7n,
})

/** Decodes a put entry as the applier does. */
function decodePutEntry(bytes: Uint8Array, ids: RequestIds): unknown {
  const parts = envelopeOf(bytes, ids)
  if (parts === undefined) return undefined
  const { messageAt, messageEnd, requestId, requester } = parts
  return { put: etcdserverpb.PutRequest.decode(bytes, messageAt, messageEnd), requestId, requester }
}

for (const memberId of [0x8e9e05c52164694dn, 0x1n, 0x10000n, 0xffffn]) {
  void test(`a put entry of member ${memberId.toString(16)} matches the generated codec`, () => {
    const ids = new RequestIds(memberId, 1_795_500_000_123)
    const requestId = ids.next()
    const bytes = encodeProposal(ids, requestId, ProposalField.put, etcdserverpb.PutRequest, put)
    const decoded = etcdserverpb.InternalRaftRequest.decode(bytes)
    assert.equal(decoded.header?.ID, ids.full(requestId))
    assert.deepEqual(decoded.put, put)
    assert.deepEqual(Buffer.from(etcdserverpb.InternalRaftRequest.encode(decoded)), Buffer.from(bytes))
    if (ids.prefix !== 0)
      assert.deepEqual(decodePutEntry(bytes, ids), { put, requestId, requester: undefined })
  })
}

for (const user of [
  'alice',
  'é'.repeat(20),
  'a name that makes the header longer than a byte can tell '.repeat(3),
]) {
  void test(`a put entry says that it is by ${user.slice(0, 7)}`, () => {
    const ids = new RequestIds(0x8e9e05c52164694dn, 1_795_500_000_123)
    const requestId = ids.next()
    const requester = { user, authRevision: 300 }
    const bytes = encodeProposal(ids, requestId, ProposalField.put, etcdserverpb.PutRequest, put, requester)
    const decoded = etcdserverpb.InternalRaftRequest.decode(bytes)
    assert.deepEqual(decoded.header, { ID: ids.full(requestId), username: user, authRevision: 300 })
    const fast = decodePutEntry(bytes, ids)
    // A long header falls back to the generated codec.
    if (user.length < 100) assert.deepEqual(fast, { put, requestId, requester })
    else assert.equal(fast, undefined)
  })
}

void test("another member's id is not taken for one of ours", () => {
  const theirs = new RequestIds(0x1234n, 5)
  const bytes = encodeProposal(theirs, theirs.next(), ProposalField.put, etcdserverpb.PutRequest, put)
  assert.equal(envelopeOf(bytes, new RequestIds(0x4321n, 5))?.requestId, -1)
})

void test('anything but a put or a txn with a plain header is left to the codec', () => {
  const ids = new RequestIds(0x1234n, 5)
  const compaction = encodeProposal(
    ids,
    ids.next(),
    ProposalField.compaction,
    etcdserverpb.CompactionRequest,
    { revision: 3n },
  )
  assert.equal(decodePutEntry(compaction, ids), undefined)
  const shortId = etcdserverpb.InternalRaftRequest.encode({ put, header: { ID: 9n, username: 'root' } })
  assert.equal(decodePutEntry(shortId, ids), undefined)
  for (let cut = 0; cut < compaction.length; cut++)
    assert.equal(decodePutEntry(compaction.subarray(0, cut), ids), undefined)
})

const txn = etcdserverpb.TxnRequest.create({
  success: [
    { request: { case: 'requestPut', value: put } },
    { request: { case: 'requestRange', value: { key: put.key } } },
  ],
})

for (const { name, bytes, isPlain } of [
  { name: 'as our codec does', bytes: etcdserverpb.TxnRequest.encode(txn), isPlain: true },
  {
    name: 'with an unknown field',
    bytes: Buffer.concat([etcdserverpb.TxnRequest.encode(txn), Buffer.of(0x78, 1)]),
    isPlain: false,
  },
  {
    name: 'with a default that is written out',
    bytes: Buffer.concat([
      etcdserverpb.TxnRequest.encode(txn),
      // success: request_put: prev_kv = false
      Buffer.of(0x12, 4, 0x12, 2, 0x20, 0),
    ]),
    isPlain: false,
  },
]) {
  void test(`a request that its client has encoded ${name} ${isPlain ? 'enters the log as it is' : 'has to be encoded again'}`, () => {
    const ids = new RequestIds(0x8e9e05c52164694dn, 1_795_500_000_123)
    const received = Uint8Array.from(bytes)
    const sent = decodeSent(ids, ProposalField.txn, etcdserverpb.TxnRequest, received)
    // The connection reuses this buffer.
    received.fill(0)
    assert.deepEqual(sent.request, etcdserverpb.TxnRequest.decode(bytes))
    assert.equal(sent.kept !== undefined, isPlain)
    const again = encodeProposal(
      ids,
      sent.requestId,
      ProposalField.txn,
      etcdserverpb.TxnRequest,
      sent.request,
    )
    assert.equal(Buffer.compare(again, sent.entry) === 0, isPlain)
  })
}
