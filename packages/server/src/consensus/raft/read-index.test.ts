import { ApiError } from '@etcd-ts/api'
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ReadIndex } from './read-index.ts'
import { RequestIds } from './request-id.ts'
import { failingBarrier } from '../../common/log/testing/failing-barrier.ts'

class Read {
  readonly deadlineMs: number
  outcome = 'waiting'
  ended = false

  constructor(deadlineMs = 7000) {
    this.deadlineMs = deadlineMs
  }

  ready(): void {
    this.outcome = 'ready'
  }

  failed(error: unknown): void {
    this.outcome = (error as Error).message
  }
}

/** Starts a round and returns its request context. */
function startRound(reads: ReadIndex, nowMs: number): Uint8Array {
  const context = reads.startRound(nowMs)
  assert.ok(context !== undefined)
  return context
}

const newReads = (): ReadIndex => new ReadIndex(new RequestIds(1n, 0), failingBarrier)

void test('all reads that wait share one round, and those that come later wait for the next', () => {
  const reads = newReads()
  const [first, second, late] = [new Read(), new Read(), new Read()]
  reads.add(first)
  reads.add(second)
  const context = startRound(reads, 0)
  reads.add(late)
  assert.equal(reads.startRound(1), undefined)
  reads.confirm(context, 5, 5)
  assert.deepEqual([first.outcome, second.outcome, late.outcome], ['ready', 'ready', 'waiting'])
  assert.notDeepEqual(startRound(reads, 2), context)
})

void test('a confirmed read waits until its index is applied', () => {
  const reads = newReads()
  const read = new Read()
  reads.add(read)
  reads.confirm(startRound(reads, 0), 5, 4)
  assert.equal(read.outcome, 'waiting')
  reads.applied(5)
  assert.equal(read.outcome, 'ready')
})

void test('the next round does not wait for a slow one, and a response confirms no read that started after its round', () => {
  const reads = newReads()
  const read = new Read()
  reads.add(read)
  const first = startRound(reads, 0)
  assert.equal(reads.startRound(499), undefined)
  const late = new Read()
  reads.add(late)
  const second = startRound(reads, 500)
  assert.notDeepEqual(second, first)
  reads.confirm(first, 3, 3)
  assert.deepEqual([read.outcome, late.outcome], ['ready', 'waiting'])
  const last = new Read()
  reads.add(last)
  reads.confirm(second, 3, 3)
  assert.deepEqual([late.outcome, last.outcome], ['ready', 'waiting'])
  const third = startRound(reads, 700)
  reads.confirm(second, 3, 3)
  assert.equal(last.outcome, 'waiting')
  const retry = startRound(reads, 1200)
  reads.confirm(third, 3, 3)
  assert.deepEqual([last.outcome, reads.hasUnconfirmed], ['ready', false])
  const next = new Read()
  reads.add(next)
  startRound(reads, 1201)
  reads.confirm(retry, 3, 3)
  assert.equal(next.outcome, 'waiting')
})

void test('more reads than a function takes arguments can time out together', () => {
  const reads = newReads()
  const all = Array.from({ length: 400_000 }, (_, index) => new Read(index % 2))
  for (const read of all) reads.add(read)
  const timeout = new ApiError('timeout')
  reads.expire(0, () => timeout)
  assert.ok(all.every(({ deadlineMs, outcome }) => (deadlineMs === 1) === (outcome === 'waiting')))
})

void test('reads fail when their time is up, wherever they wait', () => {
  const reads = newReads()
  const [confirmed, asked, queued, patient] = [new Read(10), new Read(10), new Read(10), new Read(20)]
  reads.add(confirmed)
  reads.confirm(startRound(reads, 0), 9, 1)
  reads.add(asked)
  reads.add(patient)
  reads.startRound(1)
  reads.add(queued)
  reads.expire(10, () => new ApiError('timeout'))
  for (const read of [confirmed, asked, queued]) assert.equal(read.outcome, 'etcdserver: request timed out')
  assert.equal(patient.outcome, 'waiting')
})

void test('a round in flight is retried immediately after a leader change', () => {
  const reads = newReads()
  const [asked, queued] = [new Read(), new Read()]
  reads.add(asked)
  startRound(reads, 0)
  reads.add(queued)
  assert.equal(reads.startRound(1), undefined)
  reads.leaderChanged()
  const second = startRound(reads, 1)
  reads.confirm(second, 9, 9)
  assert.deepEqual([asked.outcome, queued.outcome], ['ready', 'ready'])
})

void test('a cancelled read is dropped before its deadline', () => {
  const reads = newReads()
  const [cancelled, kept] = [new Read(), new Read()]
  reads.add(cancelled)
  reads.add(kept)
  const context = startRound(reads, 0)
  cancelled.ended = true
  reads.expire(1, () => new ApiError('timeout'))
  reads.confirm(context, 1, 1)
  assert.deepEqual([cancelled.outcome, kept.outcome], [new ApiError('canceled').message, 'ready'])
})
