// A follower installs a snapshot while clients watch it. No event is duplicated or reordered, and none is missing
// unless the watcher is told. A watcher of a future revision gets no earlier event, which etcd 3.4.23 gets wrong.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  type ClusterMember,
  SeededRandom,
  WatchTruth,
  Workload,
  checkRevisions,
  count,
  eventually,
  firstSeed,
  mixedSteps,
  seenRevisions,
} from '@etcd-ts/testkit'
import { CATCH_UP_MS, SOON_MS, faultFlags, others, startCluster } from '../common/cluster-faults.ts'
import { arbitraryMoment } from '../common/moments.ts'
import { EVERYTHING, MIXED_KEYS, checkTold, randomAsk, recorderOf, watchEverything } from './watch-run.ts'

const rounds = count({ ci: 2, local: 2 })
const missed = count({ ci: 200, local: 200 })
const WATCHERS = 100
/** How far in the future some watchers start: beyond everything that the follower misses while it is cut off. */
const AHEAD = missed + 100
/** How long a leader keeps its log after it has sent a snapshot. */
const LOG_KEPT_MS = 30_000
const APPLIED = /applied snapshot|finished applying incoming snapshot/

void test(`${WATCHERS} watchers of a follower that needs a snapshot ${rounds} times (seed ${firstSeed})`, async (t) => {
  const random = new SeededRandom(firstSeed)
  const cluster = await startCluster(t, {
    links: true,
    flags: (program) => [...faultFlags(program), '--experimental-watch-progress-notify-interval=300ms'],
  })
  const follower = others(cluster.members, await cluster.leader())[0]!
  const rest = others(cluster.members, follower)
  const full = await watchEverything(t, rest)
  const workload = Workload.start(t, {
    endpoints: () => rest.map(({ endpoint }) => endpoint),
    step: mixedSteps(),
    clients: 16,
    seed: firstSeed,
    pauseMsMax: 5,
  })
  await workload.acknowledged(100, SOON_MS)
  const recorder = recorderOf(t, follower)
  const compactions: { revision: number; calledMs: number }[] = []
  const newest = (): number => Math.max(...full.map(({ watch }) => watch.nextRevision - 1))
  const futures: number[] = []
  for (let round = 0; round < rounds; round++) {
    for (let i = 0; i < WATCHERS / rounds; i++) {
      recorder.watch(`watch ${round}.${i}`, randomAsk(random, newest(), MIXED_KEYS))
    }
    const startRevision = newest() + AHEAD
    futures.push(startRevision)
    recorder.watch(`future ${round}`, { ...EVERYTHING, startRevision, progressNotify: true })
    await recorder.until('the watchers', () => recorder.watches.every(({ answers }) => answers.length > 0))
    if (round >= rest.length) await arbitraryMoment(LOG_KEPT_MS)
    await cluster.moveLeader(rest[round % rest.length]!)
    const snapshots = applied(follower)
    const cutOff = newest()
    // Messages that are only held up would still arrive.
    cluster.isolate(follower, 'reset')
    await workload.acknowledged(missed, SOON_MS)
    // In one round the events that the follower missed are still in the store, in the next they are compacted.
    const revision = round % 2 === 0 ? cutOff - random.below(20) : newest() - random.below(missed)
    compactions.push({ revision, calledMs: performance.now() })
    await cluster.call(etcdserverpb.KVService.Compact, { revision: BigInt(revision) }, { except: follower })
    cluster.heal()
    const { raftAppliedIndex: goal } = await rest[0]!.status()
    await eventually('the follower has caught up', CATCH_UP_MS, async () =>
      (await follower.status()).raftAppliedIndex >= goal ? true : undefined,
    )
    // The log line may arrive after the response.
    await eventually('the follower to apply a snapshot', SOON_MS, () =>
      Promise.resolve(applied(follower) > snapshots || undefined),
    )
  }
  await eventually('the future', CATCH_UP_MS, () =>
    Promise.resolve(newest() > Math.max(...futures) + 10 ? true : undefined),
  )
  await workload.stop()

  const { revision: last } = await cluster.assertEqualHashes()
  const [first] = full
  assert.ok(first !== undefined)
  await first.recorder.until('the end', () => first.watch.nextRevision > last, CATCH_UP_MS)
  const store = seenRevisions(first.watch.answers)
  checkRevisions(workload.history.calls, store, { inOrder: true })
  const truth = new WatchTruth(store)
  const report = await checkTold([recorder], truth, compactions)
  t.diagnostic(`${last} revisions, ${JSON.stringify(report)}, ${recorder.breaks} breaks`)
  assert.equal(recorder.breaks, 0)
  assert.ok(report.compacted > 0)
})

/** The number of snapshots that a member has applied. */
function applied({ server }: ClusterMember): number {
  return server.log.lines.filter((line) => APPLIED.test(line)).length
}
