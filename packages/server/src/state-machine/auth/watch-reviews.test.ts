import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { ApiError } from '@etcd-ts/api'
import { Scheduler } from '@etcd-ts/platform'
import { SimClock } from '@etcd-ts/testkit'
import { failingBarrier } from '../../common/log/testing/failing-barrier.ts'
import { WatchReviews } from './watch-reviews.ts'

function start() {
  const clock = new SimClock()
  const reads: PromiseWithResolvers<void>[] = []
  const catchUp = (): Promise<void> => reads[reads.push(Promise.withResolvers()) - 1]!.promise
  const scheduler = new Scheduler(clock)
  const reviews = new WatchReviews({ loop: { catchUp }, clock, scheduler, barrier: failingBarrier })
  const watch = () => {
    const counts = { reviews: 0, decisions: 0 }
    const added = { counts, review: () => void counts.reviews++, decide: () => void counts.decisions++ }
    reviews.add(added)
    return added
  }
  const settle = async (): Promise<void> => {
    await setImmediate()
    await clock.advance(100)
    await setImmediate()
  }
  return { settle, reads, reviews, watch }
}

void test('changes that are applied together cause one review of each open watch', async () => {
  const { settle, reviews, watch } = start()
  const [open, closed] = [watch(), watch()]
  reviews.delete(closed)
  for (let i = 0; i < 10; i++) reviews.permissionsChanged()
  await settle()
  assert.deepEqual([open.counts.reviews, closed.counts.reviews], [1, 0])
})

void test('a doubt is decided after a successful read that began after it', async () => {
  const { settle, reads, reviews, watch } = start()
  const watches = [watch(), watch(), watch()]
  const decisions = (): number[] => watches.map(({ counts }) => counts.decisions)
  for (const each of watches) reviews.doubt(each)
  reads[0]!.resolve()
  await settle()
  assert.deepEqual(decisions(), [1, 0, 0])
  reads[1]!.reject(new ApiError('timeout'))
  await settle()
  assert.deepEqual(decisions(), [1, 0, 0])
  reads[2]!.resolve()
  await settle()
  assert.deepEqual([decisions(), reads.length], [[1, 1, 1], 3])
})
