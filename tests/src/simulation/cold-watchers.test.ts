// Many live watchers on one stream, whose `prev_kv` is cold. Each falls behind at a revision of its own.
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { type Call, ColdMember, KEYS, keyOf } from './cold-member.ts'

const { Compact, Put } = etcdserverpb.KVService
const { WatchRequest } = etcdserverpb

/** An event needs its row and the one before. A further wait for the disk repeats these reads. */
const READS_PER_EVENT_MAX = 4

/** Starts a member with a watcher for each key. */
async function startWatched(
  t: TestContext,
  prefetchDelayMs: number,
): Promise<[ColdMember, Call<etcdserverpb.WatchResponse>]> {
  const member = await ColdMember.start(t)
  await member.noticeColdRows()
  member.cache.prefetchDelayMs = prefetchDelayMs
  const watch = await member.watch({ key: keyOf(0), prevKv: true })
  for (let i = 1; i < KEYS; i++)
    watch.stream.send(
      WatchRequest.encode({
        requestUnion: { case: 'createRequest', value: { key: keyOf(i), prevKv: true } },
      }),
    )
  await member.cluster.until('the watchers', () => watch.responses.length === KEYS)
  watch.responses.length = 0
  return [member, watch]
}

for (const compacts of [false, true]) {
  void test(`the history is not read again for each cold watcher${compacts ? ', although it is compacted' : ''}`, async (t) => {
    const [member, watch] = await startWatched(t, 5000)
    const { store, backend } = member.node.parts
    await Promise.all(Array.from({ length: KEYS }, (_, i) => member.call(Put, { key: keyOf(i) })))
    await member.cluster.settle('a commit', backend.commit())
    if (compacts) await member.call(Compact, { revision: BigInt(store.revision) })
    assert.equal(watch.responses.length, 0)
    member.cache.prefetchDelayMs = 0
    const reads = t.mock.method(member.cache, 'read').mock
    await member.events(watch, KEYS)
    assert.ok(reads.callCount() <= READS_PER_EVENT_MAX * KEYS, `${reads.callCount()} rows were read`)
    for (const { header, events } of watch.responses)
      assert.deepEqual(
        events.map(({ kv, prevKv }) => [kv!.modRevision, prevKv?.version]),
        [[header!.revision, 2]],
      )
  })
}

void test('progress requests get responses although some watcher is always behind, and each is exact', async (t) => {
  const [member, watch] = await startWatched(t, 200)
  const { cluster } = member
  const { store, watches } = member.node.parts
  const first = store.revision + 1
  const requested: number[] = []
  for (let i = 0; i < KEYS; i++) {
    await member.call(Put, { key: keyOf(i) })
    // The first key is hot by now, so its events overtake the others.
    await member.call(Put, { key: keyOf(0) })
    assert.ok(watches.behind > 0)
    if (i % 40 !== 10) continue
    requested.push(store.revision)
    watch.stream.send(WatchRequest.encode({ requestUnion: { case: 'progressRequest', value: {} } }))
  }
  const progress = () => watch.responses.filter(({ watchId }) => watchId === -1n)
  assert.ok(progress().length > 0, 'no response came during the writes')
  await member.events(watch, 2 * KEYS)
  await cluster.until('the last response', () => progress().at(-1)!.header!.revision >= requested.at(-1)!)
  const received: number[] = []
  for (const { watchId, header, events } of watch.responses) {
    received.push(...events.map(({ kv }) => kv!.modRevision))
    if (watchId !== -1n) continue
    assert.deepEqual(
      received.toSorted((a, b) => a - b),
      Array.from({ length: header!.revision + 1 - first }, (_, i) => first + i),
    )
  }
})

void test('a progress response that has waited names no revision before the start of a new watcher', async (t) => {
  const [member, watch] = await startWatched(t, 500)
  const key = Buffer.from('future')
  await member.call(Put, { key: keyOf(1) })
  const start = member.node.parts.store.revision + 5
  watch.stream.send(WatchRequest.encode({ requestUnion: { case: 'progressRequest', value: {} } }))
  const value = { key, startRevision: BigInt(start) }
  watch.stream.send(WatchRequest.encode({ requestUnion: { case: 'createRequest', value } }))
  await member.cluster.until('the new watcher', () => watch.responses.some(({ created }) => created))
  for (let i = 0; i < 8; i++) await member.call(Put, { key })
  const progress = () => watch.responses.find(({ watchId }) => watchId === -1n)
  await member.cluster.until('the response', () => progress() !== undefined)
  assert.ok(progress()!.header!.revision >= start - 1)
})
