// The row counts never report corruption in an intact store, whatever has happened to it.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError } from '@etcd-ts/api'
import { type Task, runToCompletion, systemClock } from '@etcd-ts/platform'
import { type Scope, SeededRandom, seeds, underSeed } from '@etcd-ts/testkit'
import { skipTo } from './maintenance/stored-history.ts'
import {
  TestStore,
  carry,
  deleteOp,
  deleteRequest,
  putOp,
  putRequest,
  txnRequest,
} from './testing/test-store.ts'

const ROUNDS = 40
const KEYS = 200
const NO_LIMITS = { rowsMax: Infinity, changesMax: Infinity, bytesMax: Infinity }

async function run(scope: Scope, seed: number): Promise<void> {
  const random = new SeededRandom(seed)
  // With steps this small, deletions defer their tombstones and compactions take many iterations.
  const opened = await TestStore.open(scope, {
    rowsPerStep: 2,
    compactionBatchRows: 50,
    compactionPauseMs: 1,
  })
  const failures: unknown[] = []
  const inBackground = (work: Promise<unknown>): void =>
    void work.catch((error: unknown) => error instanceof ApiError || failures.push(error))
  const anyKey = (): string => `key/${1000 + random.below(random.pick([3, KEYS]))}`
  const anyRevision = (from: number): number =>
    Math.max(from, opened.store.revision - random.pick([0, 0, 1, 3, Infinity]))
  const anyTxn = (): Task<unknown> => {
    const puts = (count: number) => Array.from({ length: count }, () => putOp(putRequest(anyKey())))
    const deletion = deleteOp(deleteRequest(anyKey(), random.pick(['', anyKey(), 'l'])))
    return opened.store.txnInSteps(
      txnRequest([...puts(random.pick([0, 1, KEYS])), deletion, ...puts(random.below(2))]),
    )
  }
  const read = (): void => {
    const { store } = opened
    const from = anyRevision(Math.max(1, store.retainedRevision))
    runToCompletion(
      store.readChanges(
        from,
        NO_LIMITS,
        () => false,
        () => undefined,
      ),
    )
    inBackground(store.hashKv(BigInt(from)))
  }
  const events: (() => Promise<void>)[] = [
    () => opened.kill(),
    () => opened.crash(),
    async () => opened.store.install(await carry(opened.backend, opened)),
    () => opened.backend.defragment(),
    async function crashInTxn() {
      const steps = anyTxn()
      for (let i = random.below(KEYS); i >= 0; i--) steps.next()
      read()
      await opened.crash()
    },
    async function bumpRevision() {
      await opened.store.close()
      const { key, meta } = skipTo(opened.store.revision + random.pick([1, 2, 100]))
      opened.backend.put('key', ...key)
      opened.backend.put('meta', ...meta)
      await opened.reopen()
    },
    async function discardRow() {
      await opened.store.close()
      await opened.backend.commit()
      const row = opened.backend.range('key').at(-1 - random.below(5))
      if (row !== undefined) opened.backend.delete('key', row[0])
      await opened.reopen()
    },
  ]
  for (let round = 0; round < ROUNDS; round++) {
    const { store, backend } = opened
    // A compaction reports corruption without failing.
    backend.corrupt = (what) => assert.fail(what)
    read()
    runToCompletion(anyTxn())
    if (store.compactedRevision < store.revision && random.chance(0.4))
      inBackground(store.compact(BigInt(anyRevision(store.compactedRevision + 1))))
    read()
    if (random.chance(0.5)) await systemClock.sleep(random.below(5))
    if (random.chance(0.3)) await store.hashKv(0n)
    read()
    if (random.chance(0.3)) await random.pick(events)()
  }
  await opened.store.hashKv(0n)
  assert.deepEqual(failures, [])
}

for (const seed of seeds({ ci: 1, local: 1 })) {
  void test(`an intact store reports no corruption, seed ${seed}`, (t) => underSeed(seed, () => run(t, seed)))
}
