import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { runToCompletion } from '@etcd-ts/platform'
import type { MvccStore } from './store.ts'
import { TestStore, deleteRequest, putRequest } from './testing/test-store.ts'

const ROWS = 20_000
const NEVER_RESUMES = { compactionPauseMs: 3_600_000 }

/** Puts as apply does. @returns how often it had to assist */
function write(store: MvccStore, count: number, keyOf = (i: number) => `key ${i % 100}`, value = ''): number {
  let assists = 0
  for (let i = 0; i < count; i++) {
    const task = store.assistCompaction()
    if (task !== undefined) {
      runToCompletion(task)
      assists++
    }
    store.put(putRequest(keyOf(i), value))
  }
  return assists
}

void test('writers finish a compaction that they outrun, with the same result', async (t) => {
  const alone = await TestStore.open(t)
  const { store, backend } = await TestStore.open(t, NEVER_RESUMES)
  write(alone.store, ROWS)
  write(store, ROWS)
  const revision = BigInt(store.revision)
  await alone.store.compact(revision)

  const compacted = store.compact(revision)
  for (let written = 0; written < ROWS / 2; written += 500) {
    await setImmediate()
    write(store, 500)
  }
  assert.equal(backend.range('key').length, 100 + ROWS / 2)
  await compacted
  assert.deepEqual(store.compactionHashes(), alone.store.compactionHashes())
})

void test('a few writes leave a compaction to the background, unless they are large', async (t) => {
  const { store } = await TestStore.open(t, NEVER_RESUMES)
  write(store, ROWS)
  void store.compact(BigInt(store.revision))
  await setImmediate()
  assert.equal(write(store, 2000), 0)
  assert.notEqual(write(store, 10, undefined, 'v'.repeat(200_000)), 0)
})

void test('large puts do not outrun the compaction of many small rows', async (t) => {
  const { store, backend } = await TestStore.open(t, NEVER_RESUMES)
  write(store, ROWS)
  void store.compact(BigInt(store.revision))
  for (let i = 0; i < 12; i++) {
    await setImmediate()
    write(store, 1, undefined, 'v'.repeat(1_000_000))
  }
  assert.equal(backend.range('key').length, 100 + 12)
})

void test('writers remove no rows under a running hash', async (t) => {
  const { store } = await TestStore.open(t, { ...NEVER_RESUMES, sliceMs: 0 })
  write(store, ROWS)
  const revision = BigInt(store.revision)
  void store.compact(revision)
  const expected = await store.hashKv(revision)
  const hashed = store.hashKv(revision)
  while ((await Promise.race([hashed, setImmediate()])) === undefined) write(store, 100)
  assert.deepEqual(await hashed, expected)
})

void test('deferred tombstones do not pile up while a client keeps putting and deleting keys', async (t) => {
  const { store, backend } = await TestStore.open(t)
  const keys = 5000
  for (let round = 0; round < 5; round++) {
    write(store, keys, (i) => `a/${10_000 + i}`)
    store.deleteRange(deleteRequest('a/', 'a0'))
  }
  const missing = (): number => 10 * keys - backend.range('key').length
  assert.ok(missing() > 0 && missing() <= keys, `${missing()} tombstones are deferred`)
  await backend.commit()
  assert.equal(missing(), 0)
})
