import assert from 'node:assert/strict'
import { test } from 'node:test'
import { everything, json, prefix, range } from '@etcd-ts/client'
import { ServerProcess } from '@etcd-ts/testkit'
import { onServers } from './on-servers.ts'

onServers('transactions', ({ connect, program, storeFor }) => {
  void test('the steps of the branch that is taken are made as one', async (t) => {
    const store = storeFor(t)
    await store.put('old', '1')
    const taken = await store.txn({
      if: [
        { key: 'owner', exists: false },
        { key: 'old', value: '1' },
      ],
      do: [
        { put: 'owner', value: 'me' },
        { delete: 'old', previous: true },
        { list: everything, limit: 5 },
        { get: 'none' },
      ],
      else: [{ get: 'owner' }],
    })
    assert(taken.succeeded)
    const [put, gone, list, none] = taken.results
    assert.equal(put.revision, taken.revision)
    assert.deepEqual([gone.deleted, gone.previous.value], [1, '1'])
    assert.deepEqual(
      list.map(({ key }) => key),
      ['owner'],
    )
    assert.equal(none.value, undefined)

    const refused = await store.txn({
      if: [{ key: 'owner', exists: false }],
      do: [{ put: 'owner', value: 'you' }],
      else: [{ get: 'owner' }, { list: everything, keysOnly: true }],
    })
    assert(!refused.succeeded)
    const [owner, [first]] = refused.results
    assert.deepEqual([owner.value, first?.value, first?.key], ['me', undefined, 'owner'])
  })

  void test('a step of no known kind is refused', async (t) => {
    const step = { putt: 'a', value: '1' } as unknown as { put: string; value: string }
    await assert.rejects(storeFor(t).txn({ do: [step] }), {
      name: 'TypeError',
      message: /^a step must have one of/,
    })
  })

  void test('each kind of condition holds, and does not, where it should', async (t) => {
    const store = storeFor(t)
    const { revision: created } = await store.put('a', '5', { ttl: 100 })
    const { revision } = await store.put('a', '6', { keepLease: true })
    const { lease } = await store.get('a')
    const key = 'a'
    const holding = [
      { key, exists: true },
      { key, value: '6', revision, created, version: 2, lease },
      { key, not: { value: '5', revision: created, lease: 0n } },
      { key, above: { value: '5', revision: revision - 1, version: 1 } },
      { key, below: { created: created + 1, version: 3 } },
      { key: everything, exists: true, above: { revision: 1 } },
      { key: prefix('b'), exists: false },
      { key: 'b', revision: 0, not: { version: 1 } },
    ]
    const failing = [
      { key, exists: false },
      { key, value: '6', version: 1 },
      { key, not: { value: '6' } },
      { key, above: { revision } },
      { key, below: { version: 2 } },
      { key: everything, exists: false },
      { key: 'b', value: '' },
    ]
    for (const condition of holding) {
      const { succeeded } = await store.txn({ if: [condition] })
      assert.equal(succeeded, true, `${JSON.stringify(condition, (_, value) => String(value))} holds`)
    }
    for (const condition of failing) {
      assert.equal((await store.txn({ if: [condition] })).succeeded, false)
    }
    assert.equal((await store.txn({ if: holding })).succeeded, true)
    assert.equal((await store.txn({ if: [...holding, failing[0]!] })).succeeded, false)
  })

  void test('a transaction may hold others', async (t) => {
    const store = storeFor(t)
    await store.put('a', '1')
    const { results } = await store.txn({
      do: [
        { put: 'b', value: '2', previous: true },
        { txn: { if: [{ key: 'a', exists: false }], else: [{ get: 'a' }] } },
      ],
    })
    const [{ previous }, inner] = results
    assert.equal(previous.value, undefined)
    assert(!inner.succeeded)
    assert.equal(inner.results[0].value, '1')
  })

  void test('a condition that says nothing is refused', async (t) => {
    const store = storeFor(t)
    await assert.rejects(store.txn({ if: [{ key: 'a' }], do: [{ delete: 'a' }] }), TypeError)
    await assert.rejects(store.txn({ if: [{ key: 'a', version: 1, revision: undefined }] }), TypeError)
    const twice = {
      do: [
        { put: 'a', value: '1' },
        { put: 'a', value: '2' },
      ],
    } as const
    await assert.rejects(connect(t).txn(twice), { reason: 'duplicateKey', outcome: 'failed' })
  })

  void test('a function reads one state, and what it has written itself', async (t) => {
    const store = storeFor(t)
    for (const key of ['a', 'b', 'd']) await store.put(key, key)
    let runs = 0
    const readsOfB: unknown[] = []
    const seen = await store.transact(async (tx) => {
      await tx.get('a')
      if (runs++ === 0) await store.put('b', 'later')
      tx.put('c', 'new')
      tx.delete('d')
      tx.put('z/1', 'below')
      const values = await Promise.all(['b', 'c', 'd'].map(async (key) => (await tx.get(key)).value))
      const list = (await tx.list()).map(({ key, value }) => `${key}=${value}`)
      const below = (await tx.at('z/').list()).map(({ key }) => key)
      readsOfB.push([values[0], list[1]])
      return { runs, values, list, below }
    })
    assert.deepEqual(readsOfB[0], ['b', 'b=b'], 'the run that is discarded sees no later write')
    assert.deepEqual(seen, {
      runs: 2,
      values: ['later', 'new', undefined],
      list: ['a=a', 'b=later', 'c=new', 'z/1=below'],
      below: ['1'],
    })
    const entries = await store.list().all()
    assert.equal(entries.map(({ key }) => key).join(' '), 'a b c z/1')
    assert.equal(new Set(entries.slice(2).map(({ revision }) => revision)).size, 1)
  })

  void test('a function lists the same keys as the server, whatever the bounds of the range', async (t) => {
    const etcd = connect(t)
    const [a, b, c] = [`/${t.name}/a`, `/${t.name}/b`, `/${t.name}/c`]
    for (const key of [a, b]) await etcd.put(key, '')
    for (const from of [a, b, c]) {
      for (const to of ['', a, b, c]) {
        const listed = await etcd.transact(async (tx) => {
          for (const key of [a, b]) await tx.get(key)
          return tx.list(range(from, to))
        })
        assert.deepEqual(listed, await etcd.list(range(from, to)).all(), `[${from}, ${to})`)
      }
    }
  })

  void test('a function runs again whatever has happened to what it read', async (t) => {
    const store = storeFor(t)
    await store.put('a/1', '')
    await store.put('a/2', '')
    const changes = [
      () => store.put('a/2', 'changed'),
      () => store.delete('a/1'),
      () => store.put('a/0', 'created'),
      () => store.put('b', 'elsewhere'),
    ]
    const counts = await store.transact(async (tx) => {
      const { length } = await tx.list(prefix('a/'))
      await changes.shift()?.()
      tx.put('count', String(length))
      return [length, changes.length]
    })
    assert.deepEqual(counts, [2, 0])
  })

  void test('money is neither made nor lost', async (t) => {
    const accounts = connect(t).at(`/${t.name}/`, json<number>())
    const names = ['ada', 'bob', 'eve']
    for (const name of names) await accounts.put(name, 10)
    const move = async (i: number): Promise<void> => {
      const [from, to] = [names[i % 3]!, names[(i + 1 + (i % 2)) % 3]!]
      await accounts.transact(async (tx) => {
        const [{ value: has = 0 }, { value: gets = 0 }] = await Promise.all([tx.get(from), tx.get(to)])
        if (has < 5) return
        tx.put(from, has - 5)
        tx.put(to, gets + 5)
      })
    }
    await Promise.all(Array.from({ length: 30 }, (_, i) => move(i)))
    const entries = await accounts.list().all()
    assert.equal(
      entries.reduce((sum, { value }) => sum + value, 0),
      30,
    )
  })

  void test('a function runs again if its own revision is compacted, and not for another one', async (t) => {
    const etcd = connect(t, { endpoints: (await ServerProcess.start(t, { program })).endpoint })
    const compact = async (): Promise<void> => etcd.compact((await etcd.put('b', '')).revision)
    let runs = 0
    await etcd.transact(async (tx) => {
      await tx.get('a')
      if (runs++ === 0) await compact()
      await tx.get('b')
    })
    assert.equal(runs, 2)
    const work = etcd.transact(async () => {
      assert.equal(runs++, 2)
      await etcd.get('a', { revision: 1 })
    })
    await assert.rejects(work, { reason: 'compacted' })
  })

  void test('a function that throws leaves nothing behind', async (t) => {
    const store = storeFor(t)
    const work = store.transact(async (tx) => {
      tx.put('a', '1')
      await tx.get('b')
      throw new Error('no')
    })
    await assert.rejects(work, { message: 'no' })
    assert.equal(await store.exists('a'), false)
  })
})
