import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SimClock } from '@etcd-ts/testkit'
import { Activity } from '../activity/activity.ts'
import { authParts } from '../../state-machine/auth/testing/auth-parts.ts'
import { createMetrics } from '../../common/metrics/index.ts'
import { Tasks } from '../../consensus/raft/tasks.ts'
import { History } from './history.ts'

function start() {
  const clock = new SimClock()
  const metrics = createMetrics()
  const history = new History({
    clock,
    metrics,
    activity: new Activity({ ...authParts(), clock, config: { warningApplyDurationMs: 100 } }),
    tasks: new Tasks(clock, assert.ifError),
    quota: { limitBytes: Infinity, inUseBytes: 500 },
    watches: { sent: 0, watchers: 3, behind: 1 },
  })
  history.start()
  return { clock, metrics, history }
}

void test('the history has points from the first second, and keeps one hour', async () => {
  const { clock, metrics, history } = start()
  for (let i = 0; i < 100; i++) metrics.requests.ofType('Put').observe(true, i < 95 ? 0.2 : 50)
  metrics.server.leaderChangesSeen++
  await clock.advance(5000)
  const [first, ...later] = history.points()
  const { count, p50Us, p99Us } = first!.writes!
  assert.deepEqual([count, first!.leaderChanges, first!.sizeBytes, first!.quotaBytes], [100, 1, 500, 0])
  assert.ok(p50Us > 125 && p50Us <= 250 && p99Us > 32_000 && p99Us <= 64_000, `${p50Us}, ${p99Us}`)
  assert.deepEqual(
    later.map(({ durationMs, writes, leaderChanges }) => [durationMs, writes?.count, leaderChanges]),
    [2000, 1000].map((durationMs) => [durationMs, 0, 0]),
  )
  assert.equal(history.recent().writes?.count, 100)

  await clock.advance(3_695_000)
  const points = history.points()
  assert.deepEqual([points.length, points.at(-1)?.timeMs], [360, clock.wallMs()])
  assert.equal(points[0]!.timeMs - points[0]!.durationMs, clock.wallMs() - 3_600_000)
  assert.equal(history.recent().writes?.count, 0)
})

for (const { name, secondsByMinute, isReported } of [
  { name: 'a new member has no cold reads', secondsByMinute: [], isReported: false },
  {
    name: 'a burst of cold reads across two minutes is not reported',
    secondsByMinute: [500, 500, 0],
    isReported: false,
  },
  {
    name: 'a few cold reads in every minute are not reported',
    secondsByMinute: [0.9, 0.9, 0.9, 0.9, 0.9],
    isReported: false,
  },
  {
    name: 'cold reads in three of five minutes are reported',
    secondsByMinute: [0, 0, 1, 0, 1, 0, 1],
    isReported: true,
  },
  {
    name: 'cold reads that have ended are forgotten',
    secondsByMinute: [9, 9, 9, 9, 0, 0, 0],
    isReported: false,
  },
])
  void test(name, async () => {
    const { clock, metrics, history } = start()
    for (const seconds of secondsByMinute) {
      metrics.disk.coldReadSeconds += seconds
      await clock.advance(60_000)
    }
    assert.equal(history.hasColdReads(), isReported)
  })
