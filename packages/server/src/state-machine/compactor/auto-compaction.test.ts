import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Clock } from '@etcd-ts/platform'
import { silentLogger } from '../../common/log/index.ts'
import { runPeriodicCompaction, runRevisionCompaction } from './auto-compaction.ts'

const MINUTE_MS = 60_000

/** A clock whose sleeps return immediately and advance the time, up to `endMs`. */
function clockUntil(endMs: number, onTick: (nowMs: number) => void): Clock {
  let nowMs = 0
  return {
    wallMs: () => nowMs,
    monotonicMs: () => nowMs,
    setTimer: () => assert.fail('no timers here'),
    soon: () => assert.fail('nothing to do soon'),
    sleep: (delayMs) => {
      nowMs += delayMs
      onTick(nowMs)
      return Promise.resolve(nowMs <= endMs)
    },
  }
}

interface Recorded {
  revision: number
  isLeader: boolean
  succeeds: boolean
  readonly compactions: [minute: number, revision: number][]
  nowMs: number
}

/** A store that gains one revision per minute. */
function record(): {
  state: Recorded
  readonly partsUntil: (endMs: number) => Parameters<typeof runPeriodicCompaction>[1]
} {
  const state: Recorded = { revision: 1, isLeader: true, succeeds: true, compactions: [], nowMs: 0 }
  return {
    state,
    partsUntil: (endMs) => ({
      store: state,
      loop: state,
      proposer: {
        compaction: (revision) => {
          state.compactions.push([state.nowMs / MINUTE_MS, revision])
          return Promise.resolve(state.succeeds)
        },
      },
      clock: clockUntil(endMs, (nowMs) => {
        state.nowMs = nowMs
        state.revision = 1 + Math.floor(nowMs / MINUTE_MS)
      }),
      logger: silentLogger,
    }),
  }
}

const { signal } = new AbortController()

void test('a period of ten minutes keeps ten minutes of history, compacting every ten', async () => {
  const { state, partsUntil } = record()
  await runPeriodicCompaction(10 * MINUTE_MS, partsUntil(30 * MINUTE_MS), signal)
  assert.deepEqual(state.compactions, [
    [10, 1],
    [20, 10],
    [30, 20],
  ])
})

void test('a period of two hours waits two hours, then compacts every hour', async () => {
  const { state, partsUntil } = record()
  await runPeriodicCompaction(120 * MINUTE_MS, partsUntil(240 * MINUTE_MS), signal)
  assert.deepEqual(
    state.compactions.map(([minute]) => minute),
    [120, 180, 240],
  )
})

void test('a compaction that failed is tried again with the next sample; a follower compacts nothing', async () => {
  const { state, partsUntil } = record()
  state.succeeds = false
  await runPeriodicCompaction(10 * MINUTE_MS, partsUntil(12 * MINUTE_MS), signal)
  assert.deepEqual(
    state.compactions.map(([minute]) => minute),
    [10, 11, 12],
  )
  const follower = record()
  follower.state.isLeader = false
  await runPeriodicCompaction(10 * MINUTE_MS, follower.partsUntil(30 * MINUTE_MS), signal)
  assert.deepEqual(follower.state.compactions, [])
})

void test('revision mode retains the last revisions, checking every five minutes', async () => {
  const { state, partsUntil } = record()
  await runRevisionCompaction(7, partsUntil(15 * MINUTE_MS), signal)
  assert.deepEqual(state.compactions, [
    [10, 4],
    [15, 9],
  ])
})
