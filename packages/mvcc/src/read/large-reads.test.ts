// @tier ci
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { type Task, runToCompletion } from '@etcd-ts/platform'
import { SeededRandom, seeds, underSeed } from '@etcd-ts/testkit'
import type { RangeResult } from '../results.ts'
import type { PackedPairs } from '../rows/packed-pairs.ts'
import type { MvccStore } from '../store.ts'
import { ColdDisk, DISK_KINDS, type DiskKind } from '../testing/cold-disk.ts'
import {
  TestStore,
  deleteRequest,
  putRequest,
  rangeRequest,
  refused,
  unpacked,
} from '../testing/test-store.ts'

const { SortOrder, SortTarget } = etcdserverpb

type LongRange = Task<RangeResult<PackedPairs>>

const plain = ({ kvs, ...result }: RangeResult<PackedPairs>): unknown => ({ ...result, kvs: unpacked(kvs) })

function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve))
}

function randomRange(random: SeededRandom, store: MvccStore): etcdserverpb.RangeRequest {
  const oldest = Math.max(store.compactedRevision, 1)
  const revision = (): bigint => BigInt(random.between(oldest, store.revision))
  const sometimes = (value: bigint): bigint => (random.chance(0.15) ? value : 0n)
  return rangeRequest(random.pick(['\0', 'k1', 'k3', 'k55']), random.pick(['\0', 'k4', 'k6', 'l', '']), {
    revision: random.chance(0.5) ? revision() : 0n,
    limit: random.chance(0.5) ? BigInt(random.between(1, 40)) : 0n,
    sortOrder: random.pick([SortOrder.NONE, SortOrder.ASCEND, SortOrder.DESCEND]),
    sortTarget: random.pick(Object.values(SortTarget)),
    keysOnly: random.chance(0.2),
    countOnly: random.chance(0.1),
    minModRevision: sometimes(revision()),
    maxModRevision: sometimes(revision()),
    minCreateRevision: sometimes(revision()),
    maxCreateRevision: sometimes(revision()),
  })
}

/** Changes a few dozen keys, and compacts, between any two steps of reads. Each has to give what it would have given at once. */
async function run(
  scope: Parameters<typeof TestStore.open>[0],
  seed: number,
  rounds: number,
  kind: DiskKind,
): Promise<void> {
  const disk = ColdDisk.of(kind, seed)
  const parked = new Set<LongRange>()
  const random = new SeededRandom(seed)
  const options = { rowsPerStep: random.pick([1, 3, 128]), compactionBatchRows: 5, disk }
  const { store, backend } = await TestStore.open(scope, options)
  let reads: { readonly steps: LongRange; readonly expected: unknown; readonly text: string }[] = []
  for (let i = 0; i < rounds; i++) {
    const key = `k${random.below(90)}`
    if (random.chance(0.7)) store.put(putRequest(key, String(random.below(20))))
    else if (random.chance(0.9)) store.deleteRange(deleteRequest(key))
    else store.deleteRange(deleteRequest(key, 'l'))
    if (random.chance(0.05) && store.compactedRevision < store.revision) {
      const revision = random.between(Math.max(0, store.compactedRevision + 1), store.revision)
      void store.compact(BigInt(revision)).catch(() => undefined)
    }
    if (random.chance(0.3)) await turn()
    if (disk !== undefined && random.chance(0.2)) await backend.commit()
    if (random.chance(0.3)) {
      const request = randomRange(random, store)
      const { kvs, ...result } = store.range(request)
      reads.push({
        steps: store.rangeInSteps(request),
        expected: { ...result, kvs: kvs.map((kv) => Buffer.from(kv)) },
        text: JSON.stringify(request, texts),
      })
      // The read begins with its first step.
    }
    reads = reads.filter(({ steps, expected, text }) => {
      if (parked.has(steps)) return true
      const next = steps.next()
      if (next.done !== true) {
        if (next.value === undefined) return true
        parked.add(steps)
        void next.value().then(() => parked.delete(steps))
        return true
      }
      assert.deepEqual(plain(next.value), expected, text)
      return false
    })
  }
  for (const { steps } of reads) runToCompletion(steps)
  disk?.checkUsed()
}

const texts = (_: string, value: unknown): unknown =>
  typeof value === 'bigint'
    ? String(value)
    : value instanceof Uint8Array
      ? Buffer.from(value).toString()
      : value

void describe('a range in steps', () => {
  for (const seed of seeds({ ci: 6, local: 4, lowMax: 12 })) {
    for (const kind of DISK_KINDS) {
      void test(`gives what it would give at once, whatever comes in between, with ${kind} rows, seed ${seed}`, async (context) => {
        await underSeed(seed, () => run(context, seed, kind === 'warm' ? 3000 : 1000, kind))
      })
    }
  }

  void test('a compaction removes nothing that a read may still need, and new reads are refused', async (t) => {
    const { store } = await TestStore.open(t, { rowsPerStep: 1 })
    for (const key of ['a', 'b', 'c']) store.put(putRequest(key, 'old'))
    const steps = store.rangeInSteps(rangeRequest('a', 'z'))
    steps.next()
    for (const key of ['a', 'b', 'c']) store.put(putRequest(key, 'new'))
    store.deleteRange(deleteRequest('a', 'z'))
    let isCompacted = false
    const compacted = store.compact(BigInt(store.revision)).then(() => (isCompacted = true))
    for (let i = 0; i < 50; i++) await turn()
    assert.equal(isCompacted, false)
    assert.throws(() => store.range(rangeRequest('a', 'z', { revision: 4n })), refused('compacted'))
    const { count, kvs } = runToCompletion(steps)
    assert.equal(count, 3)
    assert.ok(unpacked(kvs).every((row) => row.includes('old')))
    await compacted
  })

  void test('a read that is given up holds no compaction back', async (t) => {
    const { store } = await TestStore.open(t, { rowsPerStep: 1 })
    for (const key of ['a', 'b', 'c']) store.put(putRequest(key, '1'))
    const steps = store.rangeInSteps(rangeRequest('a', 'z'))
    steps.next()
    store.put(putRequest('a', '2'))
    const compacted = store.compact(BigInt(store.revision))
    steps.return(undefined as never)
    await compacted
  })

  void test('a store that closes ends it', async (t) => {
    const opened = await TestStore.open(t, { rowsPerStep: 1 })
    for (const key of ['a', 'b', 'c']) opened.store.put(putRequest(key, '1'))
    const steps = opened.store.rangeInSteps(rangeRequest('a', 'z'))
    steps.next()
    await opened.store.close()
    assert.throws(() => runToCompletion(steps), refused('stopped'))
  })

  void test('revisions that cannot be read are refused', async (t) => {
    const { store } = await TestStore.open(t)
    const ask = (revision: bigint) => () =>
      runToCompletion(store.rangeInSteps(rangeRequest('a', 'z', { revision })))
    assert.throws(ask(9n), refused('futureRevision'))
    store.put(putRequest('a', '1'))
    store.put(putRequest('a', '2'))
    await store.compact(3n)
    assert.throws(ask(2n), refused('compacted'))
  })
})

void test('a small range is read at once; one of more or larger rows is left to steps', async (t) => {
  const { store } = await TestStore.open(t)
  for (let i = 0; i < 300; i++) store.put(putRequest(`k${i}`, 'v'))
  store.put(putRequest('large', 'v'.repeat(200_000)))
  const smallRange = (request: etcdserverpb.RangeRequest, rowsMax: number) => {
    const kvs: Uint8Array[] = []
    const ending = store.smallRange(request, rowsMax, { push: (pair) => kvs.push(new Uint8Array(pair)) })
    return ending && { kind: 'range', revision: store.revision, ...ending, kvs }
  }
  const all = rangeRequest('k', 'l')
  assert.deepEqual(smallRange(all, 500), store.range(all))
  assert.equal(smallRange(all, 100), undefined)
  assert.equal(smallRange({ ...all, sortOrder: SortOrder.DESCEND }, 100), undefined)
  assert.equal(smallRange({ ...all, limit: 50n }, 300)?.kvs.length, 50)
  assert.equal(smallRange(rangeRequest('l', 'm'), 100), undefined)
  assert.equal(smallRange(rangeRequest('large'), 100)?.count, 1)
})

void test('the size of an answer is known roughly before it is read, also after a restart', async (t) => {
  const opened = await TestStore.open(t)
  for (let i = 0; i < 300; i++) opened.store.put(putRequest(`k${i}`, 'v'.repeat(i)))
  const all = rangeRequest('k', 'l')
  const bytes = opened.store.range(all).kvs.reduce((sum, { length }) => sum + length, 0)
  const isNear = (estimate: number): boolean => Math.abs(estimate - bytes) < bytes / 5
  assert.ok(isNear(opened.store.rangeBytes(all)))
  await opened.reopen()
  assert.ok(isNear(opened.store.rangeBytes(all)))
  assert.ok(opened.store.rangeBytes({ ...all, limit: 3n }) < bytes / 50)
  assert.equal(opened.store.rangeBytes({ ...all, countOnly: true }), 0)
  assert.ok(opened.store.rangeBytes(rangeRequest('k299')) > 299)
})

void test('the size of a response is that of the pairs at its revision', async (t) => {
  const { store } = await TestStore.open(t)
  for (const length of [1000, 1])
    for (let i = 0; i < 100; i++) store.put(putRequest(`k${i}`, 'v'.repeat(length * i)))
  store.deleteRange(deleteRequest('k', 'l'))
  for (const revision of [0n, 50n, 101n, 150n, 201n])
    for (const range of [
      rangeRequest('k', 'l'),
      rangeRequest('k', 'l', { limit: 7n }),
      rangeRequest('k70'),
    ]) {
      const request = { ...range, revision }
      const bytes = store.range(request).kvs.reduce((sum, { length }) => sum + length, 0)
      assert.equal(store.rangeBytes(request), bytes)
    }
})

void test('the size of a response leaves out the pairs that its filters exclude', async (t) => {
  const { store } = await TestStore.open(t)
  for (let i = 0; i < 150; i++) store.put(putRequest(`k${i % 100}`, 'v'.repeat(i)))
  for (const filter of ['minModRevision', 'maxModRevision', 'minCreateRevision', 'maxCreateRevision'])
    for (const bound of [-1n, 1n, 70n, 120n, 1000n])
      for (const revision of [0n, 101n]) {
        const request = rangeRequest('k', 'l', { revision, [filter]: bound })
        const bytes = store.range(request).kvs.reduce((sum, { length }) => sum + length, 0)
        if (revision > 0n && filter.includes('Create')) assert.ok(store.rangeBytes(request) >= bytes)
        else assert.equal(store.rangeBytes(request), bytes)
      }
})
