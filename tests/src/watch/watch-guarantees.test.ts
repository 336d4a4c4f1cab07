// Leadership transfers, killed members, broken streams and compactions. Every watcher gets exactly the events that it
// requested.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  SeededRandom,
  WatchRecorder,
  WatchTruth,
  Workload,
  checkRevisions,
  count,
  firstSeed,
  mixedSteps,
  seenRevisions,
} from '@etcd-ts/testkit'
import { CATCH_UP_MS, SOON_MS, faultFlags, others, startCluster } from '../common/cluster-faults.ts'
import { arbitraryMoment } from '../common/moments.ts'
import {
  Compactions,
  MIXED_KEYS,
  checkTold,
  randomAsk,
  trustsAskedProgress,
  watchEverything,
} from './watch-run.ts'

const rounds = count({ ci: 1, local: 1, long: 2 })
const WRITERS = 50
const STREAMS = 40
const WATCHERS_PER_STREAM = 5
const ROUND_MS = 3000

void test(`${WRITERS} writers, ${STREAMS * WATCHERS_PER_STREAM} watchers, ${rounds} moves of leadership and kills (seed ${firstSeed})`, async (t) => {
  const random = new SeededRandom(firstSeed)
  const cluster = await startCluster(t, {
    flags: (program) => [...faultFlags(program), '--experimental-watch-progress-notify-interval=300ms'],
  })
  const full = await watchEverything(t, cluster.members)
  const workload = Workload.start(t, {
    endpoints: () => cluster.members.filter(({ isUp }) => isUp).map(({ endpoint }) => endpoint),
    step: mixedSteps({ valueBytes: 200 }),
    clients: WRITERS,
    seed: firstSeed,
    pauseMsMax: 200,
  })
  await workload.acknowledged(50, SOON_MS)
  const compactions = new Compactions(t, full, { random: random.fork(), periodMs: 300, behindMax: 200 })

  const revision = (): number => Math.max(...full.map(({ watch }) => watch.nextRevision - 1))
  const endpoints = (): string[] => {
    const up = cluster.members.filter(({ isUp }) => isUp)
    return [random.pick(up).endpoint]
  }
  const recorders = Array.from(
    { length: STREAMS },
    () => new WatchRecorder(t, { endpoints, trustsAskedProgress }),
  )
  let begun = 0
  const begin = (recorder: WatchRecorder): void =>
    void recorder.watch(`watch ${begun++}`, randomAsk(random, revision(), MIXED_KEYS))
  for (const recorder of recorders) for (let i = 0; i < WATCHERS_PER_STREAM; i++) begin(recorder)

  const disturb = (): void => {
    const recorder = random.pick(recorders)
    random.weighted<() => void>([
      [4, () => recorder.askForProgress()],
      [
        3,
        () => {
          recorder.cancel(random.pick(recorder.watches))
          begin(recorder)
        },
      ],
      [1, () => recorder.reconnect()],
      [1, () => recorder.pause()],
      [3, () => recorder.resume()],
    ])()
  }
  const disturbing = setInterval(disturb, 20)
  t.after(() => clearInterval(disturbing))

  for (let round = 0; round < rounds; round++) {
    const leader = await cluster.leader()
    await cluster.moveLeader(random.pick(others(cluster.members, leader)))
    await arbitraryMoment(ROUND_MS / 3)
    const victim = random.pick(cluster.members)
    await victim.kill()
    await arbitraryMoment(ROUND_MS / 3)
    await victim.start()
    await arbitraryMoment(ROUND_MS / 3)
  }
  await compactions.stop()
  await workload.stop()
  // Ensures that at least one watcher requests a compacted revision.
  void recorders[0]?.watch('the past', { ...randomAsk(random, 1, MIXED_KEYS), startRevision: 1 })
  clearInterval(disturbing)
  for (const recorder of recorders) recorder.resume()

  const { revision: last } = await cluster.assertEqualHashes()
  for (const { member, recorder, watch } of full) {
    await recorder.until(
      `${member.name} to tell revision ${last}`,
      () => watch.nextRevision > last,
      CATCH_UP_MS,
    )
  }
  const [whole] = full
  assert.ok(whole !== undefined)
  const store = seenRevisions(whole.watch.answers)
  const writes = checkRevisions(workload.history.calls, store, { inOrder: true })
  const truth = new WatchTruth(store)
  assert.equal(truth.revision, last)
  const everyone = [...full.map(({ recorder }) => recorder), ...recorders]
  const report = await checkTold(everyone, truth, compactions.asked)
  const breaks = recorders.reduce((sum, recorder) => sum + recorder.breaks, 0)
  t.diagnostic(
    `${last} revisions, ${writes.unansweredDone} unanswered writes done; ${JSON.stringify(report)}, ` +
      `${breaks} breaks, ${compactions.asked.length} compactions`,
  )
  assert.ok(breaks > 0 && report.compacted > 0 && report.progress > 0, 'nothing was disturbed')
})
