import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DecodeError, etcdserverpb } from '@etcd-ts/api'
import { Batch, splitEvents } from './batch.ts'

const { WatchResponse, ResponseHeader } = etcdserverpb

const eventsOf = (...revisions: number[]): Uint8Array =>
  WatchResponse.encode({
    events: revisions.map((modRevision) => ({ kv: { value: Buffer.alloc(200), modRevision } })),
  })
const revisionsOf = (events: Uint8Array): number[] =>
  WatchResponse.decode(events).events.map(({ kv }) => kv!.modRevision)

void test('the events are found in any order of the fields, also beside unknown ones', () => {
  const head = WatchResponse.encode({ header: { revision: 9 }, watchId: -1n, fragment: true })
  const [unknownVarint, unknownFixed] = [Uint8Array.of(0x80, 0x01, 5), Uint8Array.of(0x65, 0x5a, 0, 0, 0)]
  for (const fields of [
    [head, eventsOf(2, 3)],
    [eventsOf(2), head, eventsOf(3)],
    [unknownVarint, head, eventsOf(2, 3), unknownVarint],
    [unknownFixed, head, eventsOf(2, 3)],
  ]) {
    const [{ header, watchId, fragment }, events] = splitEvents(Buffer.concat(fields))
    assert.deepEqual([header?.revision, watchId, fragment, revisionsOf(events)], [9, -1n, true, [2, 3]])
  }
  assert.equal(splitEvents(head)[1].length, 0)
  assert.throws(() => splitEvents(eventsOf(2).subarray(0, -1)), DecodeError)
})

void test('a subscriber gets the fragments from its own revision on', () => {
  const batch = new Batch(ResponseHeader.create(), [eventsOf(2, 3), eventsOf(3, 5), eventsOf(5, 6)])
  assert.equal(batch.lastRevision, 6)
  assert.deepEqual(
    [1, 3, 4, 6, 4].map((next) => batch.from(next).map(revisionsOf).join(' ')),
    ['2,3 3,5 5,6', '3 3,5 5,6', '5 5,6', '6', '5 5,6'],
  )
})
