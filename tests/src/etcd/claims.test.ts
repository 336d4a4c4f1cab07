import assert from 'node:assert/strict'
import { once } from 'node:events'
import { test } from 'node:test'
import {
  Barrier,
  type Claim,
  Client,
  Etcd,
  everything,
  Mutex,
  prefix,
  Queue,
  Semaphore,
  Session,
  type Store,
} from '@etcd-ts/client'
import { ClientLink, eventually } from '@etcd-ts/testkit'
import { onServers } from './on-servers.ts'

interface Held extends Claim, AsyncDisposable {
  readonly signal: AbortSignal
  readonly revision: number
}

/** Longer than any test, so that no renewal can be what notices a loss. */
const LONG = { ttl: 100_000 }

const holders: Readonly<Record<string, (store: Store) => Promise<Held>>> = {
  lock: (store) => store.lock('a', LONG),
  leadership: (store) => store.campaign('a', 'me', LONG),
  permit: (store) => new Semaphore(store, 1).acquire(LONG),
  task: async (store) => {
    const queue = new Queue(store)
    if ((await store.count(prefix('tasks/'))) === 0) await queue.add('work')
    return queue.take(LONG)
  },
}

async function aborted({ signal }: Pick<Held, 'signal'>): Promise<void> {
  if (!signal.aborted) await once(signal, 'abort')
  assert.throws(() => signal.throwIfAborted(), { reason: 'lost' })
}

/** Deletes the key of the latest of `count` waiters, and waits for it to join again. */
async function deleteWaiter(store: Store, count: number): Promise<void> {
  const areThere = async (): Promise<boolean> => (await store.count()) === count
  await eventually('the waiter', 120_000, areThere)
  const keys = await store.list(everything, { sort: 'created' }).all()
  await store.delete(keys.at(-1)!.key)
  await eventually('the waiter to join again', 120_000, areThere)
}

onServers('claims', ({ connect, storeFor, server }) => {
  for (const [kind, hold] of Object.entries(holders)) {
    void test(`a ${kind} is lost when its key is deleted or its lease revoked`, async (t) => {
      const [etcd, store, result] = [connect(t), storeFor(t), `/result of a ${kind}`]
      const first = await hold(store)
      await etcd.put(result, 'first', { holding: first })
      const { lease } = await etcd.get(first.claim.key)
      await etcd.delete(first.claim.key)
      await aborted(first)
      await eventually(
        'the lease to be revoked',
        120_000,
        async () => (await etcd.timeToLive(lease)) === undefined,
      )

      const second = await hold(store)
      assert(second.revision > first.revision)
      await assert.rejects(etcd.put(result, 'late', { holding: first }), { reason: 'lost' })
      await etcd.revoke((await etcd.get(second.claim.key)).lease)
      await aborted(second)

      const third = await hold(store)
      await third[Symbol.asyncDispose]()
      await assert.rejects(etcd.put(result, 'late', { holding: third }), { reason: 'lost' })
    })
  }

  void test('a waiter joins again when its key is deleted', async (t) => {
    for (const kind of ['lock', 'leadership', 'permit']) {
      const [hold, store] = [holders[kind]!, storeFor(t).at(`${kind}/`)]
      const first = await hold(store)
      let isHeld = false
      const second = hold(store).finally(() => (isHeld = true))
      await deleteWaiter(store, 2)
      assert.equal(isHeld, false)
      await first[Symbol.asyncDispose]()
      await store.put('result', '', { holding: await second })
    }
    const store = storeFor(t).at('barrier/')
    const first = new Barrier(store, 2).wait(LONG)
    await deleteWaiter(store, 1)
    await Promise.all([first, new Barrier(store, 2).wait()])
  })

  void test('a mutex whose key is deleted while it waits is not acquired', async (t) => {
    const [store, client] = [storeFor(t), Client.create({ endpoints: [server().endpoint] })]
    t.after(() => client.close())
    const lock = await store.lock('a', LONG)
    const mutex = new Mutex(await Session.open(client), Buffer.from(`/${t.name}/a`))
    const refused = assert.rejects(mutex.lock(), { reason: 'sessionExpired' })
    await eventually('the waiter', 120_000, async () => (await store.count()) === 2)
    await client.kv.deleteRange({ key: mutex.key })
    await lock.unlock()
    await refused
    await store.lock('a', LONG)
    await assert.rejects(mutex.lock({ timeoutMs: 20 }), { reason: 'contextDeadlineExceeded' })
  })

  void test('a deletion is noticed although it was compacted during a disconnection', async (t) => {
    const etcd = connect(t)
    const link = await ClientLink.start(t, server().clientPort)
    const holder = connect(t, { endpoints: link.endpoint }).at(`/${t.name}/`)
    const names = ['kept', 'deleted', 'replaced']
    const [kept, deleted, replaced] = await Promise.all(names.map((name) => holder.lock(name, LONG)))
    link.stall()
    link.cut()
    await etcd.delete(deleted!.claim.key)
    await etcd.delete(replaced!.claim.key)
    await etcd.put(replaced!.claim.key, '')
    await etcd.compact((await etcd.put(`/${t.name}/later`, '')).revision)
    link.heal()
    await Promise.all([aborted(deleted!), aborted(replaced!)])
    await holder.put('result', '', { holding: kept })
    assert.equal(kept!.signal.aborted, false)
    await etcd.delete(kept!.claim.key)
    await aborted(kept!)
  })

  void test('a lock waits behind any key below its name', async (t) => {
    const store = storeFor(t)
    await store.put('jobs/1', 'sort')
    assert.equal(await store.tryLock('jobs'), undefined)
  })

  void test('only keepLease and update keep the lease of a key', async (t) => {
    const store = storeFor(t)
    const [lease, other] = [await store.lease(LONG.ttl), await store.lease(LONG.ttl)]
    const leaseAfter = async (write: () => Promise<unknown>): Promise<bigint> => {
      await store.put('a', '', { lease })
      await write()
      return (await store.get('a')).lease
    }
    for (const [options, expected] of [
      [{}, 0n],
      [{ keepLease: true }, lease.id],
      [{ lease: other }, other.id],
    ] as const) {
      assert.equal(await leaseAfter(() => store.put('a', '', options)), expected)
      assert.equal(await leaseAfter(() => store.txn({ do: [{ put: 'a', value: '', ...options }] })), expected)
      assert.equal(await leaseAfter(() => store.transact(async (tx) => tx.put('a', '', options))), expected)
    }
    assert.equal(await leaseAfter(() => store.update('a', () => '')), lease.id)
    assert.equal(await leaseAfter(() => store.update('a', () => '', { lease: other })), other.id)
    assert(![0n, lease.id].includes(await leaseAfter(() => store.put('a', '', LONG))))
  })
})

void test('recipes reject senseless numbers and unknown options before they send anything', async (t) => {
  const etcd = new Etcd({ endpoints: 'unix:///nonexistent/etcd.sock' })
  t.after(() => etcd.close())
  for (const bad of [-1, 1.5, NaN, undefined as never]) {
    assert.throws(() => new Semaphore(etcd, bad), /^RangeError: permits must be/)
    assert.throws(() => new Barrier(etcd, bad), /^RangeError: count must be/)
  }
  assert.throws(() => new Semaphore(etcd, 0), RangeError)
  assert.throws(() => new Queue(etcd, { maxAttempts: 0 }), /^RangeError: maxAttempts must be/)
  assert.throws(() => new Queue(etcd, { retryDelaySeconds: -1 }), /^RangeError: retryDelaySeconds must be/)
  assert.throws(() => new Queue(etcd, { attempts: 3 } as never), /^TypeError: .*maxAttempts/)
  const queue = new Queue(etcd)
  for (const ttl of [-1, Infinity]) {
    await assert.rejects(etcd.lock('a', { ttl }), /^RangeError: ttl must be/)
    await assert.rejects(queue.take({ ttl }), /^RangeError: ttl must be/)
  }
  const wrong = { timeout: 5 } as never
  await assert.rejects(queue.add('', wrong), /^TypeError: .*timeoutMs/)
  await assert.rejects(queue.take(wrong), /^TypeError: .*timeoutMs/)
  await assert.rejects(new Semaphore(etcd, 1).acquire(wrong), /^TypeError: .*timeoutMs/)
  await assert.rejects(new Barrier(etcd, 1).wait(wrong), /^TypeError: .*timeoutMs/)
  await assert.rejects(queue.requeue({ id: 'a' } as never), TypeError)
})
