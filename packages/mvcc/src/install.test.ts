// @tier ci
import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import { describe, test } from 'node:test'
import { type RunOptions, type Task, Scheduler, runToCompletion, systemClock } from '@etcd-ts/platform'
import type { LeaseIndex } from './lease-index.ts'
import { DamagedRowsError } from './maintenance/restore.ts'
import type { MvccStore } from './store.ts'
import {
  TestStore,
  allKeys,
  bytes,
  carry,
  deleteRequest,
  dump,
  putRequest,
  rangeRequest,
  refused,
  revisions,
  unpacked,
} from './testing/test-store.ts'

const valueOf = (store: MvccStore, key: string, revision = 0n): string | undefined => {
  const [kv] = store.range(rangeRequest(key, '', { revision })).kvs
  return kv === undefined ? undefined : Buffer.from(kv).toString('latin1')
}

const pairsOf = (store: MvccStore): string[] =>
  store.range(allKeys).kvs.map((kv) => Buffer.from(kv).toString('latin1'))

/** A store with `count` keys of its own, beside one that has gone further. */
async function twoStores(
  context: Parameters<typeof TestStore.open>[0],
  count: number,
  options: Parameters<typeof TestStore.open>[1] = {},
  keys = count,
): Promise<{ old: TestStore; next: TestStore }> {
  const old = await TestStore.open(context, options)
  const next = await TestStore.open(context)
  for (const { store } of [old, next]) {
    for (let i = 0; i < count; i++) store.put(putRequest(`k${i % keys}`, 'first'))
  }
  for (let i = 0; i < count; i += 2) next.store.put(putRequest(`k${i}`, 'second'))
  next.store.deleteRange(deleteRequest('k1'))
  return { old, next }
}

void describe('rows that replace all others', () => {
  void test('the old ones are read until the new ones are there, all at once', async (context) => {
    const { old, next } = await twoStores(context, 5000)
    const path = await carry(next.backend, old)
    const { store } = old
    const before = store.revision
    let swaps = 0
    const installed = store.install(path, () => {
      swaps++
      assert.equal(store.revision, next.store.revision)
      assert.deepEqual(pairsOf(store), pairsOf(next.store))
      assert.deepEqual(dump(old.backend), dump(next.backend))
    })
    let readsBefore = 0
    while (swaps === 0) {
      assert.equal(store.revision, before)
      assert.match(valueOf(store, 'k0') ?? '', /first/)
      assert.match(valueOf(store, 'k1') ?? '', /first/)
      readsBefore++
      await new Promise((resolve) => setImmediate(resolve))
    }
    assert.ok(readsBefore > 2, `${readsBefore} reads`)
    await installed
    assert.equal(swaps, 1)
    assert.match(valueOf(store, 'k0', 3n) ?? '', /first/)
    assert.equal(valueOf(store, 'k1'), undefined)
    assert.deepEqual(await store.hashKv(0n), await next.store.hashKv(0n))
    // Both go on alike, and so does what is found after a restart.
    for (const each of [store, next.store]) {
      each.put(putRequest('k1', 'again'))
      each.deleteRange(deleteRequest('k2', 'k3'))
    }
    assert.deepEqual(await store.hashKv(0n), await next.store.hashKv(0n))
    await old.reopen()
    assert.deepEqual(await old.store.hashKv(0n), await next.store.hashKv(0n))
    assert.equal(old.store.keyCount, next.store.keyCount)
  })

  void test('a scan of sizes starts again on the new rows', async (context) => {
    const { old, next } = await twoStores(context, 500)
    const createSink = () => ({
      bytes: 0,
      add(_key: Uint8Array, _start: number, _length: number, live: number, history: number): void {
        this.bytes += live + history
      },
    })
    const scan = old.store.sizesInSteps([allKeys], createSink)
    scan.next()
    await old.store.install(await carry(next.backend, old))
    const { revision, sink } = runToCompletion(scan)
    assert.deepEqual([revision, sink.bytes], [next.store.revision, next.store.rowBytes])
    assert.equal(old.store.liveBytes, next.store.liveBytes)
  })

  void test('a compaction of the old rows ends, one of the new rows goes on, and who waited is told', async (context) => {
    const pausing = { compactionBatchRows: 500, compactionPauseMs: 60_000 }
    const { old, next } = await twoStores(context, 3000, pausing, 10)
    const { store } = old
    const waiting = store.compact(1000n) // stands still after its first batch
    const nextDone = next.store.compact(2000n)
    const path = await carry(next.backend, old) // scheduled there, not finished
    await nextDone
    await store.install(path, () => assert.equal(store.compactedRevision, 2000))
    assert.throws(() => store.compact(2000n), refused('compacted'))
    let isDone = false
    const settled = waiting.then(
      () => (isDone = true),
      (error: unknown) => error,
    )
    await systemClock.sleep(0)
    assert.equal(isDone, false)
    await store.close()
    refused('stopped')(await settled)
    await old.backend.close()
    const again = await TestStore.openAt(context, old.path)
    while (again.backend.get('meta', bytes('finishedCompactRev')) === undefined) await systemClock.sleep(1)
    assert.deepEqual(revisions(again.backend), revisions(next.backend))
    assert.deepEqual(await again.store.hashKv(0n), await next.store.hashKv(0n))
  })

  void test('who waited for a compaction is told when the new rows have been compacted', async (context) => {
    const { old, next } = await twoStores(context, 3000, { compactionBatchRows: 500 })
    const nextDone = next.store.compact(2000n)
    const path = await carry(next.backend, old)
    await nextDone
    const waiting = old.store.compact(1000n)
    await old.store.install(path)
    await waiting
    assert.deepEqual(revisions(old.backend), revisions(next.backend))
    assert.deepEqual(old.store.compactionHashes(), []) // it was interrupted
  })

  void test('a range that is read in parts continues in the new rows, unless they are compacted', async (context) => {
    const [old, next] = [await TestStore.open(context), await TestStore.open(context)]
    for (const { store } of [old, next])
      for (let i = 0; i < 3; i++) store.put(putRequest(`k${i}`, 'v'.repeat(600_000)))
    next.store.put(putRequest('k2', 'second'))
    const expected = unpacked(old.store.range(allKeys).kvs)
    const [cursor, late] = [old.store.rangeCursor(allKeys), old.store.rangeCursor(allKeys)]
    const first = unpacked(runToCompletion(cursor.next()))
    assert.equal(first.length, 2)
    await old.store.install(await carry(next.backend, old))
    assert.deepEqual([...first, ...unpacked(runToCompletion(cursor.next()))], expected)
    await next.store.compact(BigInt(next.store.revision))
    await old.store.install(await carry(next.backend, old))
    assert.throws(() => runToCompletion(late.next()), refused('stopped'))
  })

  void test('a hash that is being taken is taken of the new rows', async (context) => {
    // The first hash does its first step, and is queued for the others only after the rows have been replaced.
    const events = new EventEmitter()
    let hasPaused = false
    class PausingScheduler extends Scheduler {
      override async run<Result>(task: Task<Result>, options: RunOptions): Promise<Result> {
        if (options.priority === 'request' && !hasPaused) {
          hasPaused = true
          assert.equal(task.next().done, false)
          await new Promise((resume) => events.emit('paused', resume))
        }
        return super.run(task, options)
      }
    }
    const { old, next } = await twoStores(context, 5000, { scheduler: new PausingScheduler(systemClock) })
    const path = await carry(next.backend, old)
    const hashing = old.store.hashKv(0n)
    const compacted = old.store.hashKv(100n)
    const [resume] = (await once(events, 'paused')) as [() => void]
    await old.store.install(path)
    resume()
    assert.deepEqual(await hashing, await next.store.hashKv(0n))
    assert.deepEqual(await compacted, await next.store.hashKv(100n))
  })

  void test('keys are attached to the leases that are there after the change', async (context) => {
    const calls: string[] = []
    const known = new Set([1n])
    const leases: LeaseIndex = {
      has: (id) => known.has(id),
      attach: (id, key) => void calls.push(`attach ${id} ${Buffer.from(key).toString()}`),
      detach: (id, key) => void calls.push(`detach ${id} ${Buffer.from(key).toString()}`),
    }
    const old = await TestStore.open(context, { leases })
    const next = await TestStore.open(context, {
      leases: { ...leases, has: () => true, attach: () => undefined },
    })
    old.store.put(putRequest('a', '', { lease: 1n }))
    next.store.put(putRequest('b', '', { lease: 2n }))
    next.store.put(putRequest('c', '', { lease: 3n }))
    calls.length = 0
    await old.store.install(await carry(next.backend, old), () => {
      calls.push('swapped')
      known.clear()
      known.add(2n)
    })
    assert.deepEqual(calls, ['swapped', 'attach 2 b'])
    old.store.deleteRange(deleteRequest('b'))
    assert.equal(calls.at(-1), 'detach 2 b')
  })

  void test('keys are attached to the new leases before the change', async (context) => {
    const calls: string[] = []
    const leasesOf = (known: bigint): LeaseIndex => ({
      has: (id) => id === known,
      attach: (id, key) => void calls.push(`attach ${id} ${Buffer.from(key).toString()}`),
      detach: (id, key) => void calls.push(`detach ${id} ${Buffer.from(key).toString()}`),
    })
    const leases = leasesOf(1n)
    const old = await TestStore.open(context, { leases })
    const next = await TestStore.open(context, {
      leases: { ...leases, has: () => true, attach: () => undefined },
    })
    old.store.put(putRequest('a', '', { lease: 1n }))
    next.store.put(putRequest('b', '', { lease: 2n }))
    next.store.put(putRequest('c', '', { lease: 3n }))
    calls.length = 0
    await old.store.install(
      await carry(next.backend, old),
      () => void calls.push('swapped'),
      function* () {
        yield
        return leasesOf(2n)
      },
    )
    assert.deepEqual(calls, ['attach 2 b', 'swapped'])
    old.store.deleteRange(deleteRequest('b'))
    assert.equal(calls.at(-1), 'detach 2 b')
  })

  void test('rows that are none of a store replace nothing, and leave nothing behind', async (context) => {
    const { old, next } = await twoStores(context, 10)
    const before = dump(old.backend)
    next.backend.put('key', bytes('no revision'), bytes(''))
    const path = await carry(next.backend, old)
    await assert.rejects(old.store.install(path, assert.fail), DamagedRowsError)
    assert.deepEqual(dump(old.backend), before)
    old.store.put(putRequest('goes', 'on'))
    next.backend.delete('key', bytes('no revision'))
    await carry(next.backend, old)
    await old.store.install(path)
    assert.deepEqual(await old.store.hashKv(0n), await next.store.hashKv(0n))
    await assert.rejects(old.store.install(path), /does not exist/) // it has been moved
  })

  void test('a store that closes meanwhile keeps the old rows', async (context) => {
    const { old, next } = await twoStores(context, 5000)
    const path = await carry(next.backend, old)
    const expected = dump(old.backend)
    const refusedInstall = assert.rejects(old.store.install(path, assert.fail), refused('stopped'))
    await old.store.close()
    await refusedInstall
    await old.backend.close()
    const again = await TestStore.openAt(context, old.path)
    assert.deepEqual(dump(again.backend), expected)
    await again.store.install(path)
    assert.deepEqual(await again.store.hashKv(0n), await next.store.hashKv(0n))
  })
})

void describe('hashes of compactions', () => {
  void test('the latest ten are remembered, each for the history before it', async (context) => {
    const { store } = await TestStore.open(context)
    const expected: { revision: number; compactRevision: number }[] = []
    let previous = -1
    for (let i = 0; i < 12; i++) {
      store.put(putRequest(`k${i % 3}`, String(i)))
      const { revision } = store
      const hash = await store.hashKv(0n)
      await store.compact(BigInt(revision))
      if (i === 0) assert.deepEqual(store.compactionHashes(), [hash])
      expected.push({ revision, compactRevision: previous })
      previous = revision
    }
    const hashes = store.compactionHashes()
    assert.deepEqual(
      hashes.map(({ revision, compactRevision }) => ({ revision, compactRevision })),
      expected.slice(-10),
    )
    for (const hash of hashes) assert.deepEqual(await store.hashKv(BigInt(hash.revision)), hash)
  })

  void test('what a compaction did is told', async (context) => {
    const done: number[][] = []
    const { store } = await TestStore.open(context, {
      onCompacted: ({ revision, removedRows, indexPauseMs, tookMs }) => {
        assert.ok(indexPauseMs >= 0 && tookMs >= indexPauseMs)
        done.push([revision, removedRows])
      },
    })
    for (let i = 0; i < 10; i++) store.put(putRequest('k', String(i)))
    store.deleteRange(deleteRequest('k'))
    store.put(putRequest('l'))
    assert.equal(store.keyCount, 1)
    await store.compact(6n)
    await store.compact(13n)
    assert.deepEqual(done, [
      [6, 4],
      [13, 7],
    ])
  })

  void test('compactions that have queued up run as one, but not past a reader', async (context) => {
    const done: number[] = []
    const { store } = await TestStore.open(context, { onCompacted: ({ revision }) => done.push(revision) })
    for (let i = 0; i < 20; i++) store.put(putRequest('k', String(i)))
    await Promise.all([2n, 4n, 6n, 8n].map((revision) => store.compact(revision)))
    const pin = store.pin(15)
    const [, second, third] = [10n, 12n, 20n].map((revision) => store.compact(revision))
    await second
    assert.deepEqual([done, store.isCompacting], [[2, 8, 10, 12], true])
    pin.release()
    await third
    assert.deepEqual([done.at(-1), store.isCompacting], [20, false])
  })
})
