import assert from 'node:assert/strict'
import { test } from 'node:test'
import { mvccpb } from '@etcd-ts/api'
import { History } from './history.ts'

const value = Buffer.from('value')

function kv(key: string, modRevision: number, version: number): mvccpb.KeyValue {
  return { key: Buffer.from(key), createRevision: 0, modRevision, version, value, lease: 0n }
}

function events(...kvs: mvccpb.KeyValue[]): mvccpb.Event[] {
  const { PUT, DELETE } = mvccpb.EventType
  return kvs.map((each) => ({ type: each.version === 0 ? DELETE : PUT, kv: each, prevKv: undefined }))
}

const [a2, b3, a4] = [kv('/a', 2, 1), kv('/b', 3, 1), kv('/a', 4, 2)]

function threeWrites(windowRevisions?: number): History {
  const history = new History(windowRevisions)
  history.append(events(a2, b3, a4))
  return history
}

void test('correct responses pass', () => {
  const history = threeWrites()
  history.wrote({ key: '/a', value, ifRevision: 2, floor: 3, revision: 4 })
  history.read({ key: '/a', floor: 3, revision: 3, kvs: [a2] })
  history.listed({ prefix: '/', floor: 4, revision: 4, kvs: [a4, b3] })
  assert.equal(history.watched('/a', 1, events(a2, a4)), 4)
  assert.equal(history.summary(), '4 revisions; checked 1 writes, 2 reads and 2 watch events')
})

const violations: [name: string, violate: (history: History) => unknown, message: RegExp][] = [
  ['a gap in the revisions', (h) => h.append(events(kv('/c', 6, 1))), /revision 6 after 4/],
  ['a gap in the versions of a key', (h) => h.append(events(kv('/a', 5, 4))), /after version 2/],
  ['a lost write', (h) => h.wrote({ key: '/c', value, floor: 3, revision: 4 }), /is lost/],
  [
    'a write with another value',
    (h) => h.wrote({ key: '/a', value: Buffer.of(), floor: 3, revision: 4 }),
    /is lost/,
  ],
  ['a write into the past', (h) => h.wrote({ key: '/a', value, floor: 4, revision: 4 }), /after 4 was seen/],
  [
    'an ignored condition',
    (h) => h.wrote({ key: '/a', value, ifRevision: 0, floor: 3, revision: 4 }),
    /replaced 2/,
  ],
  ['a stale read', (h) => h.read({ key: '/a', floor: 4, revision: 3, kvs: [a2] }), /stale/],
  [
    'a read of an old value',
    (h) => h.read({ key: '/a', floor: 4, revision: 4, kvs: [a2] }),
    /instead of \/a/,
  ],
  [
    'a key missing from a list',
    (h) => h.listed({ prefix: '/', floor: 4, revision: 4, kvs: [a4] }),
    /instead of \/b/,
  ],
  ['a skipped event', (h) => h.watched('/', 1, events(a2, a4)), /instead of \/b/],
  ['a repeated event', (h) => h.watched('/a', 2, events(a2, a4)), /got \/a \(revision 2/],
]
for (const [name, violate, message] of violations) {
  void test(`${name} fails`, () => assert.throws(() => violate(threeWrites()), message))
}

void test('a response that is ahead of the history is checked when the history reaches it', () => {
  const history = threeWrites()
  history.wrote({ key: '/c', value, floor: 4, revision: 5 })
  assert.throws(() => history.append(events(kv('/d', 5, 1))), /is lost/)
})

void test('a history that has stopped fails, so that pending checks do not accumulate', () => {
  assert.throws(() => threeWrites(10).wrote({ key: '/c', value, floor: 4, revision: 15 }), /stuck/)
})

void test('only the current keys and a window of changes stay in memory', () => {
  const history = threeWrites(10)
  for (let revision = 5; revision < 1005; revision += 2) {
    history.append(events(kv(`/c${revision}`, revision, 1), kv(`/c${revision}`, revision + 1, 0)))
  }
  assert.equal(history.size, 2 + 10)
  history.listed({ prefix: '/', floor: 1004, revision: 1004, kvs: [a4, b3] })
})
