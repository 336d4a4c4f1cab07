import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { test } from 'node:test'
import { bytesOf, etcdserverpb, mvccpb } from '@etcd-ts/api'
import { looksLikeProtobuf } from './detection.ts'

test('real messages are recognized', () => {
  for (const message of [
    mvccpb.KeyValue.encode({ key: bytesOf('/config') }),
    mvccpb.KeyValue.encode({ key: bytesOf('a'), createRevision: 7, version: 1 }),
    etcdserverpb.LeaseGrantRequest.encode({ TTL: 60n, ID: 7n }),
    etcdserverpb.Member.encode({ ID: 2n ** 63n, peerURLs: ['http://localhost:2380'] }),
  ])
    assert(looksLikeProtobuf(message), String(message))
})

test('text that parses is not', () => {
  for (const text of ['', 'hi', '(a)12345678', '\n\nabcdefghij', `"!${'x'.repeat(33)}`, '    \u001b[0m'])
    assert(!looksLikeProtobuf(bytesOf(text)), text)
})

test('random bytes hardly ever are', () => {
  const random = createHash('shake128', { outputLength: 2_000_000 }).digest()
  let [tried, mistaken] = [0, 0]
  for (const length of [2, 4, 5, 8, 9, 12, 16, 20, 32, 64, 300]) {
    for (let at = 0; at < 20_000 * 64; at += 64, tried++)
      if (looksLikeProtobuf(random.subarray(at + length, at + 2 * length))) mistaken++
  }
  assert(mistaken < tried / 10_000, `${mistaken} of ${tried}`)
})
