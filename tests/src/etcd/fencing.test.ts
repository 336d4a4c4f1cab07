import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Etcd, EtcdError, prefix } from '@etcd-ts/client'
import { ClientLink } from '@etcd-ts/testkit'
import { onServers } from './on-servers.ts'

onServers('fenced transactions', ({ storeFor, server }) => {
  void test('take either branch while the claim is held', async (t) => {
    const store = storeFor(t)
    const holding = await store.lock('lock')
    const create = {
      if: [{ key: 'a/1', exists: false }],
      do: [{ put: 'a/1', value: 'x' }],
      else: [{ get: 'a/1' }],
    } as const
    const created = await store.txn({ ...create, holding })
    const { revision } = created
    assert.deepEqual(created, { succeeded: true, revision, results: [{ revision }] })
    const found = await store.txn(create, { holding })
    assert.deepEqual([found.succeeded, found.results], [false, [await store.get('a/1')]])
    const { deleted, previous } = await store.deleteAll(prefix('a/'), { holding, previous: true })
    assert.deepEqual([deleted, previous], [1, found.results])
    assert.equal((await store.txn({ holding })).succeeded, true)
  })

  void test('take neither branch once it is lost', async (t) => {
    const store = storeFor(t)
    const [holding, held] = await Promise.all([store.lock('lost'), store.lock('held')])
    await holding.unlock()
    await store.put('a/1', 'before')
    const branches = { do: [{ put: 'a/1', value: 'do' }], else: [{ put: 'a/1', value: 'else' }] }
    for (const call of [
      () => store.txn({ ...branches, holding }),
      () => store.txn({ if: [{ key: 'a/1', exists: false }], ...branches }, { holding }),
      () => store.txn({ ...branches, holding }, { holding: held }),
      () => store.txn({ ...branches, holding: held }, { holding }),
      () => store.txn({ do: [{ txn: { ...branches, holding } }] }),
      () => store.txn({ do: [{ get: 'a/1' }], holding }),
      () => store.deleteAll(prefix('a/'), { holding }),
    ])
      await assert.rejects(call, { reason: 'lost', outcome: 'failed' })
    assert.equal((await store.get('a/1')).value, 'before')
  })

  void test('are applied once if the response is lost, whichever branch writes', async (t) => {
    const store = storeFor(t)
    const holding = await store.lock('lock')
    const cutAfter = async (bytes: number, writesInElse: boolean): Promise<void> => {
      const link = await ClientLink.start(t, server().clientPort)
      link.cutNextAfter('answers', bytes)
      const etcd = new Etcd({ endpoints: link.endpoint, timeoutMs: 60_000 })
      t.after(() => etcd.close())
      const key = `${bytes} ${writesInElse}`
      const put = { put: key, value: '' }
      const request = { if: [{ key, exists: false }], do: [put], else: writesInElse ? [put] : [], holding }
      await etcd
        .at(`/${t.name}/`)
        .txn(request)
        .then(
          ({ succeeded }) => assert(succeeded),
          (error: unknown) =>
            assert(error instanceof EtcdError && error.outcome === 'unknown', String(error)),
        )
      // Only a transaction that cannot write twice is retried.
      const { version } = await store.get(key)
      assert(version === 1 || (writesInElse && version === 0), `put ${version} times`)
    }
    await Promise.all([60, 90, 120, 150].flatMap((bytes) => [cutAfter(bytes, false), cutAfter(bytes, true)]))
  })
})
