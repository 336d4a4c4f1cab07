// @tier ci
// The sizes that the store keeps for the quota equal a recount of its rows, whatever has happened to it.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { systemClock } from '@etcd-ts/platform'
import { type Scope, SeededRandom, seeds, underSeed } from '@etcd-ts/testkit'
import { FINISHED, compactionRevision } from './maintenance/restore.ts'
import { isTombstoneKey, readMain } from './rows/revision-key.ts'
import { TestStore, carry, deleteRequest, putRequest } from './testing/test-store.ts'

const KEYS = 600
const ROUNDS = 20

function check({ store, backend }: TestStore, when: string): void {
  const finished = compactionRevision(backend, FINISHED)
  const recount = { rowBytes: 0, keptTombstoneBytes: 0 }
  for (const [key, value] of backend.range('key')) {
    const size = 10 + key.length + value.length
    recount.rowBytes += size
    if (isTombstoneKey(key) && readMain(key) === finished) recount.keptTombstoneBytes += size
  }
  assert.deepEqual({ rowBytes: store.rowBytes, keptTombstoneBytes: store.keptTombstoneBytes }, recount, when)
}

async function run(scope: Scope, seed: number): Promise<void> {
  const random = new SeededRandom(seed)
  // With steps this small, deletions defer their tombstones and compactions take many iterations.
  const opened = await TestStore.open(scope, {
    rowsPerStep: 2,
    compactionBatchRows: 50,
    compactionPauseMs: 1,
  })
  const anyKey = (): string => `key/${1000 + random.below(KEYS)}`
  for (let round = 0; round < ROUNDS; round++) {
    const { store } = opened
    for (let i = random.below(KEYS); i >= 0; i--)
      store.put(putRequest(anyKey(), 'v'.repeat(random.pick([0, 30, 300, 5000]))))
    store.deleteRange(deleteRequest(anyKey(), random.pick(['', anyKey(), 'l'])))
    check(opened, `after the writes of round ${round}`)
    const revision = Math.max(store.compactedRevision + 1, store.revision - random.pick([0, 0, 100]))
    const compacted = store.compact(BigInt(revision))
    if (random.chance(0.3)) await compacted
    for (let i = random.below(8); i > 0; i--) {
      await systemClock.sleep(1)
      check(opened, `during the compaction of round ${round}`)
    }
    if (round === ROUNDS / 2) await store.install(await carry(opened.backend, opened))
    else if (random.chance(0.2)) await opened.kill()
    else if (random.chance(0.3)) await opened.crash()
    check(opened, `at the end of round ${round}`)
  }
}

for (const seed of seeds({ ci: 1, local: 1 })) {
  void test(`the sizes equal a recount through deletions, compactions, crashes and a snapshot, seed ${seed}`, (t) =>
    underSeed(seed, () => run(t, seed)))
}
