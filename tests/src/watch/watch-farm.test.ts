// Clients write and watch under continuous compaction, without faults. All guarantees for requests, watchers and
// progress notifications hold, and only compacted revisions are rejected.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  SeededRandom,
  WatchTruth,
  Workload,
  checkCluster,
  count,
  firstSeed,
  registerSteps,
  seenRevisions,
} from '@etcd-ts/testkit'
import { CATCH_UP_MS, SOON_MS, startPatientCluster } from '../common/cluster-faults.ts'
import { arbitraryMoment } from '../common/moments.ts'
import { Compactions, checkTold, randomAsk, recorderOf, watchEverything } from './watch-run.ts'

const lastsMs = count({ ci: 4000, local: 1000 })
/** A busy machine may hold up a leader for a second, and no call may fail. */
const ELECTION_MS = 5000
const WATCHERS = 8
const REGISTERS = 10

void test(`clients write and watch for ${lastsMs} ms, with a compaction every 200 ms (seed ${firstSeed})`, async (t) => {
  const random = new SeededRandom(firstSeed)
  const cluster = await startPatientCluster(t, ELECTION_MS)
  const full = await watchEverything(t, cluster.members)
  const workload = Workload.start(t, {
    endpoints: () => cluster.endpoints,
    step: registerSteps(REGISTERS),
    seed: firstSeed,
    pauseMsMax: 2,
    timeoutMs: SOON_MS,
  })
  await workload.acknowledged(50, SOON_MS)
  const compactions = new Compactions(t, full, { random: random.fork(), periodMs: 200, behindMax: 100 })
  const recorders = cluster.members.map((member) => recorderOf(t, member))
  const keys = Array.from({ length: REGISTERS }, (_, i) => `register/${i}`)
  const begin = (): void => {
    const newest = Math.max(...full.map(({ watch }) => watch.nextRevision - 1))
    const recorder = random.pick(recorders)
    const name = `watch ${recorder.watches.length}`
    recorder.watch(name, randomAsk(random, newest, keys))
  }
  for (let i = 0; i < WATCHERS; i++) begin()
  for (const endMs = performance.now() + lastsMs; performance.now() < endMs;) {
    await arbitraryMoment(100)
    for (const recorder of recorders) recorder.askForProgress()
    const recorder = random.pick(recorders)
    const [oldest] = recorder.watches.filter(({ isOver }) => !isOver)
    if (oldest === undefined || random.chance(0.5)) continue
    recorder.cancel(oldest)
    begin()
  }
  await compactions.stop()

  const [first] = full
  assert.ok(first !== undefined)
  const checked = await checkCluster(cluster, workload, {
    kind: 'registers',
    async store(revision) {
      await first.recorder.until('the end', () => first.watch.nextRevision > revision, CATCH_UP_MS)
      return seenRevisions(first.watch.answers)
    },
  })
  const everyone = [...full.map(({ recorder }) => recorder), ...recorders]
  const truth = new WatchTruth(seenRevisions(first.watch.answers))
  const report = await checkTold(everyone, truth, compactions.asked)
  t.diagnostic(`${checked}; ${JSON.stringify(report)}, ${compactions.asked.length} compactions`)
  const { refused, unknown } = workload.history.counts
  assert.deepEqual({ refused, unknown }, { refused: 0, unknown: 0 })
})
