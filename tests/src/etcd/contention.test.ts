// Many read-modify-write calls of one client on one key.
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { Etcd, json, type Store, type Transaction } from '@etcd-ts/client'
import { ServerProcess, type ServerProgram } from '@etcd-ts/testkit'
import { onServers } from './on-servers.ts'

const CALLS = 100
const upTo = (length: number): number[] => Array.from({ length }, (_, i) => i + 1)

/** A server of its own, whose metrics count the requests of one test. */
async function counted(t: TestContext, program: ServerProgram) {
  const { endpoint } = await ServerProcess.start(t, { program })
  const etcd = new Etcd({ endpoints: endpoint, timeoutMs: 120_000 })
  t.after(() => etcd.close())
  const requests = async (): Promise<number> => {
    const text = await (await fetch(`http://${endpoint.replace('http://', '')}/metrics`)).text()
    const lines = text.matchAll(/^grpc_server_started_total\{.*etcdserverpb\.KV.*\} (\d+)$/gm)
    return Array.from(lines).reduce((sum, [, count]) => sum + Number(count), 0)
  }
  return { etcd, requests }
}

/** Runs `inner` and a competing write inside the first two runs of an update, so that the second one has the turn. */
function updateAround(store: Store<number, number>, inner: () => Promise<unknown>) {
  let runs = 0
  return store.update('n', async (n = 0) => {
    if (++runs === 1) await store.put('n', 10)
    if (runs === 2) await inner()
    return n + 1
  })
}

/** Returns a function that resolves once it has been called `size` times. */
function meeting(size: number): () => Promise<void> {
  const waiting: (() => void)[] = []
  return () =>
    new Promise((resolve) => {
      if (waiting.push(resolve) >= size) for (const release of waiting) release()
    })
}

onServers('contention', ({ program, storeFor }) => {
  void test('concurrent updates and transactions cost a few requests each', async (t) => {
    const { etcd, requests } = await counted(t, program)
    const counters = () => etcd.at('/counters/', json<number>())
    const entries = await Promise.all(upTo(CALLS).map(() => counters().update('n', (n = 0) => n + 1)))
    assert.deepEqual(
      entries.map(({ value }) => value!).toSorted((a, b) => a - b),
      upTo(CALLS),
    )
    assert(entries.every(({ value, version }) => value === version))
    const afterUpdates = await requests()
    assert(afterUpdates > CALLS && afterUpdates < 4 * CALLS, `${afterUpdates} requests`)

    await Promise.all(
      upTo(CALLS).map((order) =>
        counters().transact(async (tx) => {
          tx.put('n', (await tx.get('n')).value! - 1)
          tx.put(`order/${order}`, 1)
        }),
      ),
    )
    const forTransactions = (await requests()) - afterUpdates
    assert(forTransactions < 6 * CALLS, `${forTransactions} requests`)
    assert.equal((await counters().get('n')).value, 0)
  })

  void test('updates with different codecs, and those that fail or change nothing, do not affect each other', async (t) => {
    const store = storeFor(t)
    const lists = store.at('', json<number[]>())
    await lists.put('n', [])
    const results = await Promise.allSettled(
      upTo(20).map((i) => {
        if (i % 4 === 0) return store.update('n', (text) => JSON.stringify([...JSON.parse(text!), i]))
        let runs = 0
        return lists.update('n', (list) => {
          list!.push(i)
          if (i % 4 === 1 || ++runs === 1) return list
          if (i % 4 === 2) throw new Error('no')
          return undefined
        })
      }),
    )
    const { value: stored } = await lists.get('n')
    assert.equal(new Set(stored).size, stored!.length)
    for (const i of upTo(20)) {
      const result = results[i - 1]!
      if (i % 4 < 2) assert(stored!.includes(i))
      if (result.status === 'rejected') assert(result.reason.message === 'no' && !stored!.includes(i))
    }
  })

  void test('an update sees its key relative to its own prefix', async (t) => {
    const store = storeFor(t)
    const update = (view: Store, key: string) =>
      view.update(key, (_, entry) => {
        assert.equal(entry.key, key)
        return 'x'
      })
    await Promise.all(upTo(8).map((i) => (i % 2 ? update(store, 'a/n') : update(store.at('a/'), 'n'))))
  })

  void test('transactions that only read a common key are retried side by side', async (t) => {
    const store = storeFor(t)
    const [first, second] = [meeting(CALLS / 2), meeting(CALLS / 2)]
    let change: Promise<unknown> | undefined
    const work = (i: number) => async (tx: Transaction) => {
      if ((await tx.get('config')).value === undefined) {
        await first()
        await (change ??= store.put('config', 'new'))
      } else await second()
      tx.put(`out/${i}`, 'x')
    }
    // In turn, they would need 49 seconds to meet.
    await Promise.all(upTo(CALLS / 2).map((i) => store.transact(work(i), { timeoutMs: 45_000 })))
  })

  void test('an update may wait for another update of its key', async (t) => {
    const store = storeFor(t).at('', json<number>())
    const { value } = await updateAround(store, () => store.update('n', (n) => n! + 100))
    assert.equal(value, 111)
  })

  void test('an update that is canceled while it waits for its turn writes nothing', async (t) => {
    const store = storeFor(t).at('', json<number>())
    const abort = new AbortController()
    let first: Promise<unknown> | undefined
    // A turn expires after a second, so no I/O and no timer may come between the start of the first turn and the cancellation.
    const cancelWhileWaiting = async (): Promise<number> => {
      await new Promise((resolve) => {
        first = store.update('n', () => {
          process.nextTick(resolve)
          return 1
        })
      })
      process.nextTick(() => abort.abort())
      return 2
    }
    await assert.rejects(store.update('n', cancelWhileWaiting, { signal: abort.signal }), {
      reason: 'contextCanceled',
      outcome: 'failed',
    })
    await first
    const { value, version } = await store.get('n')
    assert.deepEqual({ value, version }, { value: 1, version: 1 })
  })

  void test('transact commits only while its claim is held, and does not retry once it is lost', async (t) => {
    const store = storeFor(t)
    const holding = await store.lock('lock', { ttl: 600 })
    const append = () =>
      store.transact(async (tx) => tx.put('a', `${(await tx.get('a')).value ?? ''}x`), { holding })
    const read = () => store.transact(async (tx) => (await tx.get('a')).value, { holding })
    await Promise.all([append(), append()])
    assert.equal(await read(), 'xx')
    await holding.unlock()
    await assert.rejects(append(), { reason: 'lost', outcome: 'failed' })
    await assert.rejects(read(), { reason: 'lost' })
    assert.equal((await store.get('a')).value, 'xx')
  })
})
