// @tier quick
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { bytes, ConflictError, EtcdError, everything, json, prefix, range } from '@etcd-ts/client'
import { onServers } from './on-servers.ts'

onServers('keys and values', ({ connect, storeFor, server }) => {
  void test('a key is put, read and deleted', async (t) => {
    const store = storeFor(t)
    const { revision } = await store.put('color', 'blue')
    assert.deepEqual(await store.get('color'), {
      key: 'color',
      value: 'blue',
      revision,
      created: revision,
      version: 1,
      lease: 0n,
    })
    assert.equal(await store.exists('color'), true)
    const changed = await store.put('color', 'green', { previous: true })
    assert.equal(changed.previous.value, 'blue')
    assert.equal((await store.get('color', { revision })).value, 'blue')
    const gone = await store.delete('color', { previous: true })
    assert.equal(gone.deleted, 1)
    assert.equal(gone.previous.version, 2)
    assert.equal((await store.delete('color')).deleted, 0)
    assert.equal(await store.exists('color'), false)
  })

  void test('a key that is not there has no value, and a revision that says so', async (t) => {
    const store = storeFor(t)
    const none = await store.get('none')
    assert.deepEqual(none, {
      key: 'none',
      value: undefined,
      revision: 0,
      created: 0,
      version: 0,
      lease: 0n,
    })
    await store.put('none', 'first', { ifRevision: none.revision })
    await assert.rejects(store.put('none', 'second', { ifRevision: none.revision }), (error) => {
      assert(error instanceof ConflictError)
      assert.equal(error.current.value, 'first')
      return error.outcome === 'failed' && error.reason === 'conflict'
    })
    assert.equal((await store.get('none')).value, 'first')
  })

  void test('a change is made only at the revision that it names', async (t) => {
    const store = storeFor(t)
    const first = await store.put('a', '1')
    const second = await store.put('a', '2', { ifRevision: first.revision, previous: true })
    assert.equal(second.previous.value, '1')
    await assert.rejects(store.delete('a', { ifRevision: first.revision }), ConflictError)
    assert.equal((await store.delete('a', { ifRevision: second.revision })).deleted, 1)
    const current = await store.get('a')
    await assert.rejects(store.put('a', '3', { ifRevision: second.revision }), { current })
    // Untyped JavaScript can pass undefined. A missing revision must not become an unconditional write.
    await assert.rejects(store.put('a', '3', { ifRevision: undefined as never }), TypeError)
    assert.equal(await store.exists('a'), false)
  })

  void test('updates at the same time are all made', async (t) => {
    const counters = connect(t).at(`/${t.name}/`, json<number>())
    const count = 25
    const add = (): Promise<unknown> => counters.update('n', (n = 0) => n + 1)
    await Promise.all(Array.from({ length: count }, add))
    const { value, version } = await counters.get('n')
    assert.deepEqual([value, version], [count, count])
    const same = await counters.update('n', () => undefined)
    assert.equal(same.version, count)
  })

  void test('a key with a time to live has a lease, and keeps it through an update', async (t) => {
    const store = storeFor(t)
    await store.put('guest', 'Ada', { ttl: 60 })
    const { lease } = await store.get('guest')
    assert.notEqual(lease, 0n)
    assert.equal((await store.update('guest', (name) => `${name}!`)).lease, lease)
    await store.put('guest', 'Bob', { keepLease: true })
    assert.equal((await store.get('guest')).lease, lease)
    await store.put('other', 'Eve', { lease })
    await store.put('guest', 'Bob')
    assert.equal((await store.get('guest')).lease, 0n)
  })

  void test('many keys are listed in pages of one revision', async (t) => {
    const store = storeFor(t)
    const names = Array.from({ length: 700 }, (_, i) => String(i).padStart(3, '0'))
    await Promise.all(names.map((name) => store.put(name, `value ${name}`)))
    const listing = store.list()
    const seen: string[] = []
    for await (const { key, value } of listing) {
      if (seen.length === 0) {
        await store.put('000a', 'too late')
        await store.delete('699')
      }
      assert.equal(value, `value ${key}`)
      seen.push(key)
    }
    assert.deepEqual(seen, names)
    assert.equal((await store.get('000a')).revision > listing.revision!, true)
    assert.equal((await store.list().all()).length, names.length)
    assert.equal(await store.count(), names.length)
  })

  void test('lists have an order, a limit, and keys alone', async (t) => {
    const store = storeFor(t)
    for (const key of ['b', 'c', 'a', 'd']) await store.put(key, `${key}!`)
    await store.put('b', '!')
    const keys = async (listing: AsyncIterable<{ readonly key: string }>): Promise<string> => {
      let all = ''
      for await (const { key } of listing) all += key
      return all
    }
    assert.equal(await keys(store.list()), 'abcd')
    assert.equal(await keys(store.list(everything, { reverse: true, limit: 3 })), 'dcb')
    assert.equal(await keys(store.list(everything, { limit: 2 })), 'ab')
    assert.equal(await keys(store.list(everything, { sort: 'created' })), 'bcad')
    assert.equal(await keys(store.list(everything, { sort: 'revision', reverse: true })), 'bdac')
    assert.equal(await keys(store.list(everything, { sort: 'value', limit: 1 })), 'b')
    assert.equal(await keys(store.list(range('b', 'd'))), 'bc')
    assert.equal(await keys(store.list(range('c'))), 'cd')
    const [first] = await store.list(everything, { keysOnly: true }).all()
    assert.deepEqual([first?.key, first?.value, first?.version], ['a', undefined, 1])
    await assert.rejects(store.list(everything, { limit: 0 }).all(), RangeError)
  })

  void test('a string is one key, and a prefix ends where it says', async (t) => {
    const store = storeFor(t)
    for (const key of ['a', 'a/1', 'a/2', 'a0', 'ab', '']) await store.put(key, '')
    assert.equal(await store.count(prefix('a/')), 2)
    assert.equal(await store.count(prefix('a')), 5)
    assert.equal(await store.count(), 6)
    assert.equal((await store.at('a/').list().all()).length, 2)
    const { deleted, previous } = await store.deleteAll(prefix('a/'), { previous: true })
    assert.deepEqual([deleted, previous.map(({ key }) => key)], [2, ['a/1', 'a/2']])
    assert.equal((await store.delete('a')).deleted, 1)
    assert.equal(await store.exists('ab'), true)
    await assert.rejects(store.count('a' as never), TypeError)
  })

  void test('a range with an empty end selects its first key, as in etcd', async (t) => {
    const etcd = connect(t)
    const keys = range(t.name, '')
    const { revision } = await etcd.put(`${t.name}/next`, '')
    await etcd.put(t.name, '')
    for await (const { events } of etcd.watch(keys, { from: revision })) {
      assert.equal(events[0]?.key, t.name)
      break
    }
    await etcd.roles.add(t.name)
    await etcd.roles.grant(t.name, { keys, access: 'read' })
    assert.deepEqual(await etcd.roles.permissions(t.name), [{ keys: t.name, access: 'read' }])
    await etcd.roles.revoke(t.name, keys)
    assert.equal((await etcd.deleteAll(keys)).deleted, 1)
  })

  void test('keys and values may be any bytes', async (t) => {
    const store = storeFor(t)
    const key = Uint8Array.of(0xff, 0, 0xc3, 0x28, 0xff)
    const value = Uint8Array.from({ length: 256 }, (_, i) => i)
    await store.put(key, value)
    const [entry] = await store.list(prefix(Uint8Array.of(0xff))).all()
    // Bytes that are not valid text are preserved.
    assert.deepEqual((await store.get(entry!.key)).value, entry!.value)
    await store.put('copy', entry!.value)
    const raw = connect(t).at(`/${t.name}/`, bytes)
    const copy = await raw.get('copy')
    assert.deepEqual(copy.value, value)
    assert.equal(copy.value?.buffer.byteLength, value.length)
  })

  void test('errors say why, and what became of the change', async (t) => {
    const etcd = connect(t)
    const { endpoint } = server()
    await assert.rejects(etcd.put('', 'x'), { reason: 'emptyKey', code: 3, endpoint, outcome: 'failed' })
    await assert.rejects(etcd.get('a', { revision: 10 ** 9 }), { reason: 'futureRevision', code: 11 })
    const big = 'x'.repeat(1_600_000)
    await assert.rejects(etcd.put('a', big), { reason: 'requestTooLarge', outcome: 'failed' })
    await assert.rejects(etcd.put('a', 'x', { lease: 1n }), { reason: 'leaseNotFound', outcome: 'failed' })
    const aborted = AbortSignal.abort(new Error('no time'))
    await assert.rejects(etcd.get('a', { signal: aborted }), (error) => {
      assert(error instanceof EtcdError)
      return error.reason === 'contextCanceled' && error.cause === aborted.reason
    })
    await etcd.close()
    await assert.rejects(etcd.get('a'), { reason: 'closed' })
  })
})
