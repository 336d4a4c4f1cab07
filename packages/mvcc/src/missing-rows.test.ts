// A lost write leaves only valid checksums behind. Whichever row is missing, each read gives the right answer or fails.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { isReportedCorruption } from '@etcd-ts/backend'
import { runToCompletion } from '@etcd-ts/platform'
import type { Scope } from '@etcd-ts/testkit'
import type { MvccStore } from './store.ts'
import {
  TestStore,
  deleteOp,
  deleteRequest,
  putOp,
  putRequest,
  rangeRequest,
  txnRequest,
  unpacked,
} from './testing/test-store.ts'

const COMPACTED = 5
const NEWEST = 8
const NO_LIMITS = { rowsMax: Infinity, changesMax: Infinity, bytesMax: Infinity }

/** Each revision creates one key, overwrites another and, if it is odd, deletes a third. */
async function openCompacted(scope: Scope): Promise<TestStore> {
  const opened = await TestStore.open(scope, { cacheBytes: 0 })
  for (let revision = 2; revision <= NEWEST; revision++) {
    const puts = [`key ${revision}`, 'counter'].map((key) => putOp(putRequest(key, String(revision))))
    const deletes = revision % 2 === 1 ? [deleteOp(deleteRequest(`key ${revision - 1}`))] : []
    opened.store.txn(txnRequest([...puts, ...deletes]))
  }
  await opened.store.compact(BigInt(COMPACTED))
  return opened
}

const reads: Record<string, (store: MvccStore, revision: number) => unknown> = {
  range: (store, revision) =>
    unpacked(store.range(rangeRequest('\0', '\0', { revision: BigInt(revision) })).kvs),
  hashKv: (store, revision) => store.hashKv(BigInt(revision)),
  watch(store, revision) {
    const seen: unknown[] = []
    runToCompletion(
      store.readChanges(
        revision,
        NO_LIMITS,
        () => true,
        (...changes) => seen.push(changes),
      ),
    )
    return seen
  },
}

for (const [name, read] of Object.entries(reads)) {
  for (const isReopened of [false, true]) {
    void test(`${name} notices any missing row that it needs${isReopened ? ', after a restart' : ''}`, async (t) => {
      const opened = await openCompacted(t)
      if (isReopened) await opened.reopen()
      const { store, backend } = opened
      for (let revision = COMPACTED; revision <= NEWEST; revision++) {
        const expected = await read(store, revision)
        for (const [key, value] of backend.range('key')) {
          backend.delete('key', key)
          try {
            assert.deepEqual(await read(store, revision), expected)
          } catch (error) {
            if (!isReportedCorruption(error)) throw error
          }
          backend.put('key', key, value)
        }
      }
    })
  }
}

void test('a compaction that misses a row offers no hash for comparison', async (t) => {
  const { store, backend } = await openCompacted(t)
  backend.delete('key', backend.range('key')[0]![0])
  await store.compact(BigInt(NEWEST))
  assert.deepEqual(
    store.compactionHashes().map(({ revision }) => revision),
    [COMPACTED],
  )
})
