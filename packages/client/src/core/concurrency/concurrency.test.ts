import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { ApiError, etcdserverpb, type ErrorReason } from '@etcd-ts/api'
import type { Client } from '../client.ts'
import { StubStore } from '../../testing/stub-store.ts'
import { Election } from './election.ts'
import { leaderOf, observeLeaders } from './leaders.ts'
import { Mutex } from './mutex.ts'
import { Session } from './session.ts'

const name = Buffer.from('m')

interface Setup {
  readonly store: StubStore
  readonly client: Client
  /** With leases a0, a1 and so on. */
  readonly sessions: readonly Session[]
}

async function setUp(t: TestContext, sessions = 1): Promise<Setup> {
  const store = new StubStore()
  const client = await store.connect(t)
  const opened: Session[] = []
  for (let i = 0; i < sessions; i++) opened.push(await Session.open(client, { ttlSeconds: 2n }))
  t.after(() => opened.forEach((session) => session.orphan()))
  return { store, client, sessions: opened }
}

function reasonIs(reason: ErrorReason): (error: unknown) => boolean {
  return (error) => error instanceof ApiError && error.reason === reason
}

function text(bytes: Uint8Array | undefined): string {
  return Buffer.from(bytes ?? []).toString()
}

/** Whether a transaction guarded by `isOwner` succeeds. */
async function isOwner(client: Client, mutex: Mutex): Promise<boolean> {
  return (await client.kv.txn({ compare: [mutex.isOwner()] })).succeeded
}

// ---- sessions

void test('a session keeps its lease alive and revokes it on close', async (t) => {
  const { store, client, sessions } = await setUp(t)
  const [session] = sessions
  store.put(Buffer.from('k'), Buffer.from('v'), session!.leaseId)
  assert.equal(session!.live, true)
  await session!.close()
  assert.equal(session!.live, false)
  assert.equal(await session!.done, undefined)
  assert.deepEqual(store.keys, [])
  await assert.rejects(client.lease.revoke({ ID: session!.leaseId }), reasonIs('leaseNotFound'))
  await session!.close()
})

void test('a session can use an existing lease', async (t) => {
  const { client, sessions } = await setUp(t)
  const session = await Session.open(client, { leaseId: sessions[0]!.leaseId })
  assert.equal(session.live, true)
  session.orphan()
  await assert.rejects(Session.open(client, { leaseId: 7n }), reasonIs('leaseNotFound'))
})

void test('a session whose lease no longer exists is lost at its next renewal', async (t) => {
  const { store, sessions } = await setUp(t)
  store.revoke(sessions[0]!.leaseId)
  assert.ok(reasonIs('leaseNotFound')(await sessions[0]!.done))
  assert.equal(sessions[0]!.lost.aborted, true)
})

// ---- mutexes

void test('a lock creates a key named after its lease, unless the key exists', async (t) => {
  const { store, client, sessions } = await setUp(t)
  const mutex = new Mutex(sessions[0]!, name)
  await mutex.lock()
  assert.equal(text(mutex.key), 'm/a0')
  assert.deepEqual(store.keys, ['m/a0'])
  const [txn] = store.txns
  assert.deepEqual(txn!.compare[0]!.targetUnion, { case: 'createRevision', value: 0n })
  const [put, range] = txn!.success
  assert(put?.request?.case === 'requestPut' && range?.request?.case === 'requestRange')
  assert.equal(put.request.value.lease, 0xa0n)
  const { key, rangeEnd, limit, sortTarget, sortOrder } = range.request.value
  assert.deepEqual(
    [text(key), text(rangeEnd), limit, sortTarget, sortOrder],
    ['m/', 'm0', 1n, etcdserverpb.SortTarget.CREATE, etcdserverpb.SortOrder.ASCEND],
  )
  assert.deepEqual([mutex.createRevision, mutex.header?.revision], [2, 2])
  assert.equal(await isOwner(client, mutex), true)

  await mutex.lock()
  assert.equal(mutex.createRevision, 2, 'the session has it already')
  await mutex.unlock()
  assert.deepEqual(store.keys, [])
  assert.throws(() => mutex.isOwner(), /not locked/)
})

void test('the key of a negative lease ID has a minus sign', async (t) => {
  const { client } = await setUp(t)
  assert.equal(text(new Mutex({ client, leaseId: -0x12n } as Session, name).key), 'm/-12')
})

void test('a waiter watches its predecessor, then rereads its own key', async (t) => {
  const { store, sessions } = await setUp(t, 3)
  const [first, second, third] = sessions.map((session) => new Mutex(session, name))
  await first!.lock()
  const secondGot = second!.lock()
  await store.watched('m/a0')
  const thirdGot = third!.lock()
  await store.watched('m/a1')
  assert.deepEqual(
    store.watches.map(({ key, startRevision }) => [text(key), startRevision]),
    [
      ['m/a0', 3n],
      ['m/a1', 4n],
    ],
  )
  // Delete the middle key: the third waiter now watches the first, and the second never gets the lock.
  store.delete(second!.key)
  while (store.watches.length < 3) await new Promise(setImmediate)
  await first!.unlock()
  await assert.rejects(secondGot, reasonIs('sessionExpired'))
  await thirdGot
  assert.deepEqual(store.keys, ['m/a2'])
  assert.ok(store.ranges.some(({ key }) => text(key) === 'm/a2'))
  assert.deepEqual([third!.createRevision, third!.header?.revision], [4, store.revision])
})

void test('an abort cancels the wait and leaves the queue', async (t) => {
  const { store, sessions } = await setUp(t, 2)
  const [holder, waiter] = sessions.map((session) => new Mutex(session, name))
  await holder!.lock()
  const abort = new AbortController()
  const waiting = waiter!.lock({ signal: abort.signal })
  await store.watched('m/a0')
  abort.abort()
  await assert.rejects(waiting, reasonIs('contextCanceled'))
  assert.deepEqual(store.keys, ['m/a0'])
  await assert.rejects(waiter!.lock({ signal: AbortSignal.abort() }), reasonIs('contextCanceled'))
  assert.equal(sessions[1]!.live, true)
})

for (const { how, lose } of [
  { how: 'is revoked', lose: (store: StubStore) => void store.revoke(0xa1n) },
  { how: 'cannot be renewed', lose: (store: StubStore) => void (store.renews = false) },
]) {
  void test(`a waiter learns that the lease ${how}`, async (t) => {
    const { store, sessions } = await setUp(t, 2)
    const [holder, waiter] = sessions.map((session) => new Mutex(session, name))
    await holder!.lock()
    const waiting = waiter!.lock()
    await store.watched('m/a0')
    lose(store)
    await assert.rejects(waiting, reasonIs('sessionExpired'))
    assert.equal(sessions[1]!.live, false)
    assert.deepEqual(store.keys, ['m/a0'])
  })
}

void test('a session that stalled for longer than its TTL does not acquire the lock', async (t) => {
  const { store, sessions } = await setUp(t)
  const locking = new Mutex(sessions[0]!, name).lock()
  const until = performance.now() + 2_050
  while (performance.now() < until);
  await assert.rejects(locking, reasonIs('sessionExpired'))
  assert.deepEqual(store.keys, [])
})

void test('a closed session cannot acquire a lock', async (t) => {
  const { store, sessions } = await setUp(t)
  sessions[0]!.orphan()
  await assert.rejects(new Mutex(sessions[0]!, name).lock(), reasonIs('sessionExpired'))
  await assert.rejects(new Mutex(sessions[0]!, name).tryLock(), reasonIs('sessionExpired'))
  assert.deepEqual(store.keys, [])
})

void test('a waiter rechecks the queue after a compaction', async (t) => {
  const { store, sessions } = await setUp(t, 2)
  const [holder, waiter] = sessions.map((session) => new Mutex(session, name))
  await holder!.lock()
  store.compacted = store.revision + 2
  const waiting = waiter!.lock()
  while (store.watches.length === 0) await new Promise(setImmediate)
  store.delete(holder!.key)
  await waiting
})

void test('tryLock does not wait', async (t) => {
  const { store, sessions } = await setUp(t, 2)
  const [first, second] = sessions.map((session) => new Mutex(session, name))
  assert.equal(await first!.tryLock(), true)
  assert.equal(await second!.tryLock(), false)
  assert.deepEqual(store.keys, ['m/a0'])
  assert.equal(second!.createRevision, undefined)
  await first!.unlock()
  assert.equal(await second!.tryLock(), true)
})

void test('isOwner fences the writes of a holder that has lost the lock', async (t) => {
  const { store, client, sessions } = await setUp(t, 2)
  const [first, second] = sessions.map((session) => new Mutex(session, name))
  await first!.lock()
  store.revoke(sessions[0]!.leaseId)
  await second!.lock()
  assert.equal(await isOwner(client, first!), false)
  assert.equal(await isOwner(client, second!), true)
  assert.ok(second!.createRevision! > first!.createRevision!)
})

// ---- elections

void test('observers see each leader and its proclaimed values', async (t) => {
  const { store, client, sessions } = await setUp(t, 2)
  const [first, second] = sessions.map((session) => new Election(session, name))
  await assert.rejects(leaderOf(client, name), reasonIs('electionNoLeader'))
  const stop = new AbortController()
  const seen: string[] = []
  const observing = (async () => {
    for await (const { kvs, header } of observeLeaders(client, name, { signal: stop.signal })) {
      seen.push(`${text(kvs[0]!.key)}=${text(kvs[0]!.value)}@${header?.revision}`)
      if (text(kvs[0]!.value) === 'end') stop.abort()
    }
  })()
  await store.watched('m/')
  await first!.campaign(Buffer.from('one'))
  assert.deepEqual([first!.createRevision, first!.header?.revision], [2, 2])
  const standing = second!.campaign(Buffer.from('two'))
  await store.watched('m/a0')
  await first!.proclaim(Buffer.from('more'))
  assert.equal(text((await leaderOf(client, name)).kvs[0]?.value), 'more')
  await first!.campaign(Buffer.from('again'))
  assert.equal(first!.createRevision, 2)
  await first!.resign()
  await standing
  await second!.proclaim(Buffer.from('end'))
  await assert.rejects(observing, reasonIs('contextCanceled'))
  assert.deepEqual(seen, ['m/a0=one@2', 'm/a0=more@4', 'm/a0=again@5', 'm/a1=two@6', 'm/a1=end@7'])
})

void test('a non-leader can neither proclaim nor resign', async (t) => {
  const { store, sessions } = await setUp(t)
  const election = new Election(sessions[0]!, name)
  await assert.rejects(election.proclaim(Buffer.from('x')), reasonIs('electionNotLeader'))
  await election.resign()
  await election.campaign(Buffer.from('a'))
  // The key is deleted and then created again by another client.
  store.delete(election.key)
  store.put(election.key, Buffer.from('b'))
  await assert.rejects(election.proclaim(Buffer.from('x')), reasonIs('electionNotLeader'))
  assert.equal(election.createRevision, undefined)
  assert.deepEqual(store.keys, ['m/a0'])
})

void test('a cancelled campaign leaves the election', async (t) => {
  const { store, sessions } = await setUp(t, 2)
  const [leader, candidate] = sessions.map((session) => new Election(session, name))
  await leader!.campaign(Buffer.from('a'))
  const abort = new AbortController()
  const standing = candidate!.campaign(Buffer.from('b'), { signal: abort.signal })
  await store.watched('m/a0')
  abort.abort()
  await assert.rejects(standing, reasonIs('contextCanceled'))
  assert.deepEqual(store.keys, ['m/a0'])
})

void test('observers skip compacted history without duplicates', async (t) => {
  const { store, client, sessions } = await setUp(t)
  const election = new Election(sessions[0]!, name)
  await election.campaign(Buffer.from('a'))
  store.compacted = store.revision + 1
  const stop = new AbortController()
  const observer = observeLeaders(client, name, { signal: stop.signal })
  assert.equal(text((await observer.next()).value.kvs[0]?.value), 'a')
  const next = observer.next()
  while (store.watches.length < 2) await new Promise(setImmediate)
  store.compacted = 0
  await election.proclaim(Buffer.from('b'))
  assert.equal(text((await next).value.kvs[0]?.value), 'b')
  stop.abort()
  await assert.rejects(observer.next(), reasonIs('contextCanceled'))
})
