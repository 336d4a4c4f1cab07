// A wrong key in a branch page hides intact rows from lookups. A compaction that left them behind, but removed their
// tombstones and that page, would produce a valid file in which deleted keys are back.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { openLmdbBackend } from '@etcd-ts/backend'
import { systemClock } from '@etcd-ts/platform'
import { SeededRandom } from '@etcd-ts/testkit'
import { readMain, revisionKey } from './rows/revision-key.ts'
import { MvccStore } from './store.ts'
import { TestStore, deleteRequest, putRequest } from './testing/test-store.ts'

const PAGE_BYTES = 4096
const HEADER_BYTES = 24
const NODE_HEADER_BYTES = 8
const KIND_AT = 18
const BRANCH = 1

/** Adds `change` to the revision at which the second child of each branch page starts. */
function moveBoundary(path: string, change: number): void {
  const bytes = readFileSync(path)
  for (let page = 2 * PAGE_BYTES; page < bytes.length; page += PAGE_BYTES) {
    if (bytes.readUInt16LE(page + KIND_AT) !== BRANCH) continue
    const body = page + HEADER_BYTES
    const keyAt = body + bytes.readUInt16LE(body + 2) + NODE_HEADER_BYTES
    bytes.set(revisionKey(readMain(bytes, keyAt) + change), keyAt)
  }
  writeFileSync(path, bytes, { flag: 'r+' })
}

for (const change of [-16, -1, 16]) {
  // Each batch starts with a lookup, so the scan misses rows. With a single batch, only the deletions do.
  for (const compactionBatchRows of [1, 0]) {
    void test(`no deleted key is back after a compaction over a boundary that is off by ${change}, batch limit ${compactionBatchRows}`, async (t) => {
      const opened = await TestStore.open(t)
      for (let i = 0; i < 100; i++) opened.store.put(putRequest(`key ${i}`, 'v'.repeat(100)))
      opened.store.deleteRange(deleteRequest('k', 'l'))
      opened.store.put(putRequest('last'))
      await opened.close()

      const { path } = opened
      const clock = systemClock
      const backend = openLmdbBackend({ path, clock, onWriteFailed() {} })
      const options = { compactionBatchRows, compactionPauseMs: 0, onFailed() {} }
      const store = await MvccStore.open({ backend, clock, random: new SeededRandom(1), ...options })
      moveBoundary(path, change)
      await store.compact(BigInt(store.revision)).catch(() => undefined)
      await store.close()
      await backend.close().catch(() => undefined)

      await opened.reopen().then(
        () => assert.equal(opened.store.keyCount, 1),
        (error: unknown) => assert.match(String(error), /corrupt/),
      )
    })
  }
}
