import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type AnyCodec, etcdserverpb, formatJson } from '@etcd-ts/api'
import { runToCompletion } from '@etcd-ts/platform'
import { ChunkedJson } from './chunked-json.ts'
import { jsonSizeOf } from './json-size.ts'

/** The offsets of all field boundaries, including nested ones. Assumes single-byte tags and lengths. */
function* cuts(codec: AnyCodec, bytes: Uint8Array, at: number, end: number): Generator<number> {
  while (at < end) {
    yield at
    const field = codec.fields.find(({ number }) => number === bytes[at]! >>> 3)!
    const isDelimited = (bytes[at]! & 7) === 2
    const next = at + 2 + (isDelimited ? bytes[at + 1]! : 0)
    if (field.kind === 'message') yield* cuts(field.codec!(), bytes, at + 2, next)
    at = next
  }
}

void test('a message that is cut anywhere between two fields has the JSON that it has as a whole', () => {
  const kvs = ['a', 'b', 'c'].map((key) => ({ key: Buffer.from(key), version: 1 }))
  const range = {
    response: { case: 'responseRange', value: { header: { revision: 7 }, kvs, count: 3 } },
  } as const
  const deletion = { response: { case: 'responseDeleteRange', value: { deleted: 3, prevKvs: kvs } } } as const
  const txn = {
    response: { case: 'responseTxn', value: { succeeded: true, responses: [range, {}] } },
  } as const
  const codec = etcdserverpb.TxnResponse
  const message = codec.create({
    header: { revision: 7 },
    responses: [txn, deletion, { response: undefined }],
  })
  const bytes = codec.encode(message)
  const expected = formatJson(codec.toJson(message))
  const places = [...cuts(codec, bytes, 0, bytes.length), bytes.length]
  for (const [i, first] of places.entries()) {
    for (const second of places.slice(i)) {
      const json = new ChunkedJson(codec)
      const pieces = [bytes.subarray(0, first), bytes.subarray(first, second), bytes.subarray(second)]
      assert.equal(pieces.flatMap((piece) => [...json.add(piece)]).join('') + json.end(), expected)
      assert.equal(runToCompletion(jsonSizeOf(codec, pieces)), expected.length)
    }
  }
  assert.equal(new ChunkedJson(codec).end(), '{}')
})

void test('large values and long lists are converted in small pieces', () => {
  const codec = etcdserverpb.WatchResponse
  const events = [900_001, ...new Array<number>(3000).fill(100), 70_001].map((length) => {
    const kv = { key: Buffer.from('k'), value: Buffer.alloc(length, 'value'), lease: -1n }
    return { kv, prevKv: kv }
  })
  const message = codec.create({ cancelReason: 'r'.repeat(40_000), events })
  const json = new ChunkedJson(codec)
  const pieces = [...json.add(codec.encode(message))]
  assert.ok(pieces.every(({ length }) => length < 128 * 1024))
  assert.ok(pieces.join('') + json.end() === formatJson(codec.toJson(message)))
})
