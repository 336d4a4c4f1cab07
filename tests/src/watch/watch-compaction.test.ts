// Watchers racing with compactions. A watcher that misses an event must be told that it was compacted.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  type ClusterProcess,
  GrpcClient,
  GrpcKvClient,
  type KvCall,
  KvModel,
  type Scope,
  SeededRandom,
  ServerProcess,
  type StoreRevision,
  WatchTruth,
  Workload,
  checkRevisions,
  count,
  firstSeed,
  freeAfter,
  mixedSteps,
  newestRevision,
  seenRevisions,
  show,
} from '@etcd-ts/testkit'
import { SOON_MS, startCluster } from '../common/cluster-faults.ts'
import { arbitraryMoment } from '../common/moments.ts'
import { Compactions, EVERYTHING, MIXED_KEYS, checkTold, recorderOf } from './watch-run.ts'

const lastsMs = count({ ci: 3000, local: 600 })

const KEYS = 100
/** Small batches, so that compactions take several steps. */
const SMALL_BATCHES = '--experimental-compaction-batch-limit=10'

const keyOf = (index: number): string => `k/${String(index).padStart(3, '0')}`
const putAll = (value: string): KvCall => ({
  kind: 'txn',
  compare: [],
  success: Array.from({ length: KEYS }, (_, i) => ({ kind: 'put', key: keyOf(i), value })),
  failure: [],
})
const deleteAll: KvCall = { kind: 'deleteRange', key: 'k/', rangeEnd: 'k0' }

// etcd 3.4.23 loses these deletes.
void test('every member still reports the deletes of the compacted revision, before and after a restart', async (t) => {
  const cluster = await startCluster(t, { flags: [SMALL_BATCHES] })
  const kv = new GrpcKvClient((await cluster.leader()).endpoint)
  freeAfter(t, () => kv.close())
  const model = new KvModel()
  const store: StoreRevision[] = []
  const call = async (made: KvCall): Promise<number> => {
    const before = model.revision
    model.call(made)
    if (model.revision > before) store.push(newestRevision(model))
    const { answer } = await kv.call(made)
    assert.notEqual(answer.kind, 'error', show(answer))
    return model.revision
  }
  const compactions: { revision: number; calledMs: number }[] = []
  const compact = (revision: number, physical: boolean): Promise<number> => {
    compactions.push({ revision, calledMs: performance.now() })
    return call({ kind: 'compact', revision: BigInt(revision), physical })
  }
  const watchFrom = async (startRevision: number): Promise<void> => {
    const truth = new WatchTruth(store)
    await tellAll(t, cluster, truth, startRevision, compactions)
  }

  for (const value of ['2', '3', '4']) await call(putAll(value))
  const deleted = await call(deleteAll)
  await call(putAll('6'))
  await compact(deleted, false)
  await watchFrom(deleted)
  await watchFrom(deleted + 1)
  // Now the newest revision is the one with the deletes.
  const last = await call(deleteAll)
  await compact(last, true)
  await watchFrom(last)
  await cluster.kill()
  await cluster.start()
  await watchFrom(last)
})

/**
 * Asserts that every member reports all events from a revision on: for all keys and for one, with and without
 * prev_kv.
 */
async function tellAll(
  scope: Scope,
  cluster: ClusterProcess,
  truth: WatchTruth,
  startRevision: number,
  compactions: readonly { revision: number; calledMs: number }[],
): Promise<void> {
  const asks = [EVERYTHING, { key: keyOf(0) }, { key: keyOf(7), rangeEnd: keyOf(12) }].flatMap((range) =>
    [true, false].map((prevKv) => ({ ...range, startRevision, prevKv })),
  )
  for (const member of cluster.members) {
    const recorder = recorderOf(scope, member)
    for (const ask of asks) recorder.watch(`${member.name} from ${startRevision}`, ask)
    await checkTold([recorder], truth, compactions)
    assert.ok(recorder.watches.every(({ lives }) => lives.length === 1))
    recorder.stop()
  }
}

// etcd 3.4.23 loses events here.
void test(`800 watchers with previous pairs on one stream, and a compaction every 200 ms (seed ${firstSeed})`, async (t) => {
  const random = new SeededRandom(firstSeed)
  const server = await ServerProcess.start(t)
  const grpc = new GrpcClient(server.endpoint)
  freeAfter(t, () => grpc.close())
  const full = recorderOf(t, server)
  const watch = await full.watching('everything', { ...EVERYTHING, startRevision: 1 })
  const recorder = recorderOf(t, server)
  for (let i = 0; i < 800; i++) {
    const key = random.pick(MIXED_KEYS)
    const rangeEnd = random.chance(0.1) ? { rangeEnd: `${key}9` } : {}
    recorder.watch(`watch ${i}`, { key, ...rangeEnd, startRevision: 1, prevKv: true })
  }
  const workload = Workload.start(t, {
    endpoints: () => [server.endpoint],
    step: mixedSteps({ txnPutsMax: 3, valueBytes: 500 }),
    seed: firstSeed,
  })
  await workload.acknowledged(50, SOON_MS)
  const compactions = new Compactions(t, [{ member: { isUp: true, grpc }, watch }], {
    random: random.fork(),
    periodMs: 200,
    behindMax: 20,
  })
  // The client pauses now and then, so that compactions overtake it.
  for (const endMs = performance.now() + lastsMs; performance.now() < endMs;) {
    await arbitraryMoment(random.below(300))
    recorder.pause()
    await arbitraryMoment(random.below(600))
    recorder.resume()
  }
  await compactions.stop()
  await workload.stop()
  // A last event for every watcher to wait for.
  for (let i = 0; i < 50; i++)
    await workload.call(server.endpoint, { kind: 'put', key: keyOf(i), value: `end ${i}` })
  await full.until('the end', () => watch.events.at(-1)?.kv.value === 'end 49')
  const store = seenRevisions(watch.answers)
  checkRevisions(workload.history.calls, store, { inOrder: true })
  const truth = new WatchTruth(store)
  const report = await checkTold([recorder], truth, compactions.asked)
  t.diagnostic(
    `${truth.revision} revisions, ${JSON.stringify(report)}, ${compactions.asked.length} compactions`,
  )
})
