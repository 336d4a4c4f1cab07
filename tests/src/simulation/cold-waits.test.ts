// What waits for the disk holds up no other client, loses nothing to a compaction, and ends with its call.
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  type Call,
  ColdMember,
  KEYS,
  OLD_REVISION,
  OLD_REVISION_IN_PARTS,
  firstKeys,
  keyOf,
} from './cold-member.ts'

const { Compact, Put, Range, RangeStream, Txn } = etcdserverpb.KVService
const { Watch } = etcdserverpb.WatchService

/** Longer than the grace period of a watcher. */
const STALL_MS = 5000
/** A prefetch that outlasts its test. */
const FOREVER_MS = 1e9
/** The other cold ranges wait for these. */
const RANGES_PREFETCHING = 4
const all = firstKeys(KEYS)

async function startStalled(
  t: TestContext,
  prefetchDelayMs: number,
  sendsInParts?: boolean,
): Promise<ColdMember> {
  const member = await ColdMember.start(t, { sendsInParts })
  await member.noticeColdRows()
  member.cache.prefetchDelayMs = prefetchDelayMs
  return member
}

function untilPrefetches({ cluster, cache }: ColdMember, count: number): Promise<void> {
  return cluster.until(`prefetch ${count}`, () => cache.prefetches >= count)
}

for (const isHot of [true, false]) {
  void test(`a live watcher whose prev_kv is ${isHot ? 'hot' : 'cold'} does not wait for the cold replays of others`, async (t) => {
    const member = await startStalled(t, 0)
    const { cache, cluster } = member
    const key = keyOf(150)
    if (isHot) await member.call(Range, { key })
    const live = await member.watch({ key, prevKv: true })
    cache.prefetchDelayMs = FOREVER_MS
    cache.prefetches = 0
    // More than the hub reads at a time. Each arrives too late to share the read of the one before.
    const replays = []
    for (let i = 0; i < 10; i++) {
      replays.push(await member.watch({ ...all, startRevision: 2n }))
      await cluster.pass(1100)
    }
    assert.ok(cache.prefetches > 1)
    if (!isHot) cache.prefetchDelayMs = 0
    const { prefetches } = cache
    await member.call(Put, { key })
    const [event] = await member.events(live, 1)
    assert.equal(event!.prevKv?.version, 2)
    assert.equal(cache.prefetches === prefetches, isHot)
    assert.equal(cache.blockingReads, 0)
    assert.ok(replays.every(({ responses }) => responses.length === 1))
  })
}

void test('a hot get, a hot txn and a put do not wait for cold gets and lists', async (t) => {
  const member = await startStalled(t, 0)
  const hot = { key: keyOf(KEYS - 1) }
  const [expected] = await member.call(Range, hot)
  member.cache.prefetchDelayMs = FOREVER_MS
  member.cache.prefetches = 0
  const cold = Array.from({ length: 40 }, (_, i) =>
    member.send(Range, i % 2 === 0 ? { key: keyOf(i) } : firstKeys(100 + i)),
  )
  await untilPrefetches(member, cold.length / 2 + RANGES_PREFETCHING)
  assert.deepEqual(await member.call(Range, hot), [expected])
  await member.call(Txn, { success: [{ request: { case: 'requestRange', value: hot } }] })
  await member.call(Txn, {
    compare: [{ ...hot, result: etcdserverpb.CompareResult.GREATER }],
    success: [{ request: { case: 'requestRange', value: hot } }],
    failure: [{ request: { case: 'requestRange', value: all } }],
  })
  await member.call(Put, hot)
  assert.ok(cold.every(({ isDone }) => !isDone))
})

void test('cold gets and lists reserve no memory while their first rows are prefetched, and end with their calls', async (t) => {
  const member = await startStalled(t, STALL_MS)
  const cold = Array.from({ length: 200 }, (_, i) =>
    member.send(Range, i < 20 ? firstKeys(100 + i) : { key: keyOf(i) }),
  )
  await member.cluster.pass(STALL_MS / 2)
  const { prefetches } = member.cache
  assert.ok(prefetches > 0 && prefetches < cold.length / 2)
  assert.equal(member.node.parts.responseBudget.countedBytes, 0)
  for (const { stream } of cold) stream.cancel()
  await member.cluster.pass(3 * STALL_MS)
  assert.equal(member.cache.prefetches, prefetches)
})

void test('a cancelled call leaves the queue for a prefetch, although the reads before it hang', async (t) => {
  const member = await startStalled(t, FOREVER_MS)
  const failed = t.mock.method(member.node.parts.metrics.requests.ranges, 'observe')
  const cold = Array.from({ length: RANGES_PREFETCHING + 10 }, (_, i) =>
    member.send(Range, firstKeys(100 + i)),
  )
  await member.cluster.pass(STALL_MS)
  for (const { stream } of cold.slice(RANGES_PREFETCHING)) stream.cancel()
  await member.cluster.until('the end of the calls', () => failed.mock.callCount() === 10)
})

/** More events than the index serves to a new watcher. */
const HOT_EVENTS = 600

/** Gives a key a cached history, whose first `prev_kv` is cold. Every later prefetch stalls. @returns the request that replays it */
async function stallAfterHotHistory(member: ColdMember): Promise<etcdserverpb.WatchCreateRequestInit> {
  const request = { key: keyOf(150), startRevision: BigInt(member.node.parts.store.revision + 1) }
  await Promise.all(Array.from({ length: HOT_EVENTS }, () => member.call(Put, { key: request.key })))
  await member.cluster.pass(1000) // until they are committed
  await member.events(await member.watch(request), HOT_EVENTS)
  member.cache.prefetchDelayMs = FOREVER_MS
  return request
}

void test('a hot replay does not wait for the cold replays of others', async (t) => {
  const member = await startStalled(t, 0)
  const hot = await stallAfterHotHistory(member)
  const replays = []
  for (let i = 0; i < 10; i++) {
    replays.push(await member.watch({ ...all, startRevision: 2n, prevKv: i % 2 === 0 }))
    await member.cluster.pass(1100)
  }
  await member.events(await member.watch(hot), HOT_EVENTS)
  assert.ok(replays.every(({ responses }) => responses.length === 1))
})

void test('a watcher without prev_kv does not wait for the cold prev_kv of another', async (t) => {
  const member = await startStalled(t, 0)
  const hot = await stallAfterHotHistory(member)
  const [cold, plain] = await Promise.all([member.watch({ ...hot, prevKv: true }), member.watch(hot)])
  await member.events(plain, HOT_EVENTS)
  assert.equal(cold.responses.length, 1)
})

// With a filter, a range is not prefetched before it has its memory and its pin.
const old = { ...all, revision: OLD_REVISION, minModRevision: 1n }
const parked: readonly {
  name: string
  send(member: ColdMember): Call<unknown>
  sendsInParts?: boolean
  reserves: boolean
}[] = [
  { name: 'a range', send: (member) => member.send(Range, old), reserves: true },
  {
    name: 'a range in parts',
    send: (member) => member.send(Range, { ...all, revision: OLD_REVISION_IN_PARTS, minModRevision: 1n }),
    sendsInParts: true,
    reserves: true,
  },
  {
    name: 'a RangeStream',
    send: (member) => member.send(RangeStream, { ...old, minModRevision: 0n }),
    reserves: true,
  },
  {
    name: 'a read-only txn',
    send: (member) => member.send(Txn, { success: [{ request: { case: 'requestRange', value: old } }] }),
    reserves: true,
  },
  {
    name: 'the deferred read of a write',
    send: (member) =>
      member.send(Txn, {
        success: [{ request: { case: 'requestDeleteRange', value: { ...all, prevKv: true } } }],
      }),
    reserves: true,
  },
  {
    name: 'a replay',
    send: (member) =>
      member.send(Watch, { requestUnion: { case: 'createRequest', value: { ...all, startRevision: 2n } } }),
    reserves: false,
  },
]

for (const row of parked) {
  void test(`${row.name} that waits for the disk is cancelled with its call, and releases what it holds`, async (t) => {
    const member = await startStalled(t, STALL_MS, row.sendsInParts)
    const { cache, cluster } = member
    const { responseBudget, store } = member.node.parts
    const call = row.send(member)
    await untilPrefetches(member, 1)
    assert.equal(responseBudget.countedBytes > 0, row.reserves)
    const compaction = member.send(Compact, { revision: BigInt(store.revision), physical: true })
    await cluster.pass(STALL_MS / 2)
    assert.equal(store.retainedRevision, -1, 'the read has no pin')
    call.stream.cancel()
    // The read that is in progress ends first.
    await cluster.until(
      'the release',
      () => store.retainedRevision > 0 && responseBudget.countedBytes === 0,
      STALL_MS,
    )
    await cluster.until('the compaction', () => compaction.isDone)
    assert.equal(cache.prefetches, 1)
  })
}

void test('a compaction does not take the prev_kv of a live watcher that waits for the disk', async (t) => {
  const member = await startStalled(t, STALL_MS)
  const key = keyOf(7)
  const watcher = await member.watch({ key, prevKv: true })
  for (let i = 0; i < 3; i++) await member.call(Put, { key })
  await untilPrefetches(member, 1)
  await member.call(Compact, { revision: BigInt(member.node.parts.store.revision), physical: true })
  const events = await member.events(watcher, 3)
  assert.deepEqual(
    events.map(({ prevKv }) => prevKv?.version),
    [2, 3, 4],
  )
})

void test('a compaction does not take the prev_kv of the events that a replay is reading', async (t) => {
  const member = await startStalled(t, STALL_MS)
  // A watcher that starts at the compacted revision reads the history, however few events it has missed.
  const startRevision = OLD_REVISION + 1n
  await member.call(Compact, { revision: startRevision, physical: true })
  member.cache.evictAll()
  const watcher = await member.watch({ key: keyOf(KEYS - 1), prevKv: true, startRevision })
  await untilPrefetches(member, 1)
  await member.call(Compact, { revision: BigInt(member.node.parts.store.revision), physical: true })
  const [event] = await member.events(watcher, 1)
  assert.equal(event!.prevKv?.version, 1)
})

void test('a new watcher whose few events are compacted while it waits for the disk is cancelled, as any unsynced one is', async (t) => {
  const member = await startStalled(t, STALL_MS)
  const { revision } = member.node.parts.store
  const { responses } = await member.watch({ key: keyOf(7), prevKv: true, startRevision: OLD_REVISION + 1n })
  await untilPrefetches(member, 1)
  await member.call(Compact, { revision: BigInt(revision), physical: true })
  await member.cluster.until('a response', () => responses.length > 1)
  assert.deepEqual([responses[1]!.events, responses[1]!.compactRevision], [[], revision])
})
