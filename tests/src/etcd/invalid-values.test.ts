import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  everything,
  InvalidValueError,
  json,
  roundRobin,
  Services,
  type Store,
  text,
  Topic,
} from '@etcd-ts/client'
import { eventually } from '@etcd-ts/testkit'
import { onServers } from './on-servers.ts'

/** A typed view of `raw`, and an `onInvalid` that records `key@revision`. */
function typed(raw: Store): {
  numbers: Store<number, number>
  reported: string[]
  onInvalid: (error: InvalidValueError) => void
} {
  const reported: string[] = []
  const onInvalid = ({ key, revision }: InvalidValueError): void => void reported.push(`${key}@${revision}`)
  return { numbers: raw.at('', json<number>()), reported, onInvalid }
}

onServers('malformed values', ({ connect, storeFor }) => {
  void test('a live map leaves a key out while its value is malformed', async (t) => {
    const raw = storeFor(t)
    const { numbers, reported, onInvalid } = typed(raw)
    await numbers.put('a', 1)
    const first = await raw.put('b', 'two')
    const map = await numbers.live(everything, { onInvalid })
    assert.deepEqual([...map], [['a', 1]])
    // Only a request shows that a revision of other keys is reached, and it counts the malformed key too.
    await map.waitForRevision((await connect(t).put(`/beside ${t.name}`, '')).revision)

    const changes = map.changes()
    const second = await raw.txn({
      do: [
        { put: 'a', value: 'one' },
        { put: 'c', value: '3' },
      ],
    })
    const { value } = await changes.next()
    assert.deepEqual(
      value?.events.map(({ type, key, previous }) => [type, key, previous?.value]),
      [
        ['delete', 'a', 1],
        ['put', 'c', undefined],
      ],
    )
    assert.match(JSON.stringify(value), /"lease":"0"/)
    await raw.delete('b')
    await map.waitForRevision((await numbers.put('a', 4)).revision)
    await map.waitForRevision((await connect(t).put(`/beside ${t.name}`, '')).revision)
    assert.deepEqual(Object.fromEntries(map), { a: 4, c: 3 })
    assert.deepEqual(reported, [`b@${first.revision}`, `a@${second.revision}`])
  })

  void test('the default is a warning, also if the reporter fails', async (t) => {
    const warn = t.mock.method(console, 'warn', () => undefined)
    const raw = storeFor(t)
    const { numbers } = typed(raw)
    const maps = []
    for (const onInvalid of [
      undefined,
      () => assert.fail('thrown'),
      () => Promise.reject(new Error('rejected')),
    ])
      maps.push(await numbers.live(everything, { onInvalid }))
    await raw.put('a', 'one')
    const { revision } = await numbers.put('b', 2)
    for (const map of maps) {
      await map.waitForRevision(revision)
      assert.deepEqual([...map], [['b', 2]])
    }
    const named = () => warn.mock.calls.filter((call) => String(call.arguments[0]).includes(`"/${t.name}/a"`))
    await eventually('three warnings', 120_000, () => Promise.resolve(named().length === 3 || undefined))
  })

  void test('discovery goes on after a malformed instance', async (t) => {
    const raw = storeFor(t)
    const { numbers, reported, onInvalid } = typed(raw)
    const services = new Services(numbers)
    const found = await services.discover(roundRobin(), { onInvalid })
    const gone = await services.register('gone', 1)
    await raw.put('bad', 'two')
    await gone.deregister()
    await services.register('new', 3)
    await found.services.waitForRevision((await numbers.get('new')).revision)
    assert.deepEqual([found.pick().key, found.pick().key, reported.length], ['new', 'new', 1])
    await assert.rejects(services.discover({ onInvalid } as never), /picker first/)
    await assert.rejects(services.register('a', 1, { lease: 1n } as never), TypeError)
  })

  void test('a watch skips a malformed value, and delivers a change without its malformed predecessor', async (t) => {
    const raw = storeFor(t)
    const { numbers, reported, onInvalid } = typed(raw)
    const { revision: from } = await raw.put('a', 'one')
    const both = await raw.txn({
      do: [
        { put: 'b', value: 'two' },
        { put: 'c', value: '3' },
      ],
    })
    await raw.put('a', '1')
    await raw.delete('b')
    const seen = []
    for await (const { events } of numbers.watch(everything, { from, previous: true, onInvalid })) {
      seen.push(events.map(({ type, key, previous }) => `${type} ${key} ${previous?.value}`).join())
      if (events[0]?.type === 'delete') break
    }
    assert.deepEqual(seen, ['put c undefined', 'put a undefined', 'delete b undefined'])
    const once = [`a@${from}`, `b@${both.revision}`]
    assert.deepEqual(reported, [...once, ...once])
  })

  void test('a topic is read past a malformed message and a malformed offset', async (t) => {
    const raw = storeFor(t)
    const { numbers, reported, onInvalid } = typed(raw)
    const topic = new Topic(numbers)
    await topic.publish(1)
    const message = await raw.put('messages/bad', 'two')
    await topic.publish(3)
    const offset = await raw.put('readers/me', 'somewhere')
    const seen = []
    for await (const { value } of topic.read({ consumer: 'me', onInvalid })) if (seen.push(value) === 2) break
    assert.deepEqual(
      [seen, reported],
      [
        [1, 3],
        [`me@${offset.revision}`, `bad@${message.revision}`],
      ],
    )
    await assert.rejects(topic.read({ group: 'me' } as never).next(), TypeError)
  })

  void test('a consumer stores no offset that it cannot resume from', async (t) => {
    const raw = storeFor(t)
    const { numbers, reported, onInvalid } = typed(raw)
    const topic = new Topic(numbers)
    await assert.rejects(topic.read({ consumer: 'me', from: -1 }).next(), RangeError)
    const stop = new AbortController()
    const stopped = assert.rejects(
      topic.read({ consumer: 'me', from: 0, signal: stop.signal }).next(),
      /aborted/,
    )
    await eventually('the offset', 120_000, () => raw.get('readers/me').then(({ value }) => value))
    stop.abort()
    await stopped
    await topic.publish(1)
    assert.equal((await topic.read({ consumer: 'me', onInvalid }).next()).value?.value, 1)
    const { revision } = await raw.put('readers/me', '-7')
    assert.equal((await topic.read({ consumer: 'me', onInvalid }).next()).value?.value, 1)
    assert.deepEqual(reported, [`me@${revision}`])
  })

  void test('leaders are observed past a malformed one', async (t) => {
    const raw = storeFor(t)
    const leadership = await raw.campaign('boss', 'one')
    const onInvalid = () => leadership.proclaim('2')
    const leaders = typed(raw).numbers.leaders('boss', { onInvalid })[Symbol.asyncIterator]()
    assert.equal((await leaders.next()).value?.value, 2)
  })

  void test('reads name a malformed key, which can be listed past, replaced and deleted', async (t) => {
    const raw = storeFor(t)
    const { numbers, reported, onInvalid } = typed(raw)
    const { revision } = await raw.txn({ do: ['a', 'b'].map((key) => ({ put: key, value: 'bad' })) })
    await numbers.put('c', 3)
    const named = { reason: 'invalidValue', key: 'a', fullKey: `/${t.name}/a`, revision, message: /"a"/ }
    await assert.rejects(numbers.get('a'), named)
    await assert.rejects(numbers.get('a'), InvalidValueError)
    await assert.rejects(numbers.list().all(), named)
    const listing = numbers.list(everything, { onInvalid })
    assert.deepEqual(await listing.all(), [await numbers.get('c')])
    for await (const { key } of listing) assert.equal(key, 'c')
    assert.deepEqual(
      reported,
      ['a', 'b', 'a', 'b'].map((key) => `${key}@${revision}`),
    )
    await numbers.put('a', 1, { ifRevision: revision })
    await numbers.delete('b', { ifRevision: revision })
    assert.equal((await numbers.list().all()).length, 2)
  })

  void test('a write that returns a malformed value does not claim to have failed', async (t) => {
    const raw = storeFor(t)
    const { numbers } = typed(raw)
    for (const [outcome, write] of [
      ['unknown', () => numbers.put('a', 1, { previous: true })],
      ['unknown', () => numbers.delete('a', { previous: true })],
      ['unknown', () => numbers.deleteAll(everything, { previous: true })],
      ['unknown', () => numbers.txn({ do: [{ get: 'a' }, { delete: 'a' }] })],
      ['failed', () => numbers.put('a', 1, { ifRevision: 0 })],
    ] as const) {
      await raw.put('a', 'bad')
      await assert.rejects(write(), { reason: 'invalidValue', key: 'a', outcome })
      assert.equal((await raw.get('a')).value === 'bad', outcome === 'failed')
    }
    const unreadable = raw.at('', { ...text, decode: () => assert.fail('unreadable') })
    await assert.rejects(
      unreadable.update('b', () => 'written'),
      { reason: 'invalidValue', key: 'b', outcome: 'unknown' },
    )
    assert.equal((await raw.get('b')).value, 'written')
  })
})
