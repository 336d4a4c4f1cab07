import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SimClock } from '@etcd-ts/testkit'
import { failingBarrier } from '../../common/log/testing/failing-barrier.ts'
import { Inbox, Inboxes } from './inbox.ts'

const KIB = 1024

/** An inbox that records the first byte of each response in a step of its own, and throws for 255. */
function open(inboxes: Inboxes, log: unknown[]): { inbox: Inbox; add(first: number, bytes?: number): void } {
  const inbox = new Inbox(inboxes, {
    *handle(responses) {
      for (const [first] of responses) {
        if (first === 255) throw new Error('malformed')
        log.push(first)
        yield
      }
    },
    fail: (error) => log.push(String(error)),
    pause: (paused) => log.push(paused ? 'pause' : 'resume'),
  })
  return { inbox, add: (first, bytes = 1) => inbox.add(Buffer.alloc(bytes, first)) }
}

void test('feeds take turns after the read, and a stream ends after its responses', async () => {
  const [clock, log] = [new SimClock(), [] as unknown[]]
  const inboxes = new Inboxes(clock, failingBarrier)
  const [busy, quiet] = [open(inboxes, log), open(inboxes, log)]
  for (const first of [1, 2, 3]) busy.add(first)
  busy.inbox.end(() => log.push('end'))
  quiet.add(9)
  assert.equal(log.length, 0)
  await clock.advance(0)
  assert.deepEqual(log, [1, 9, 2, 3, 'end'])
  quiet.inbox.end(() => log.push('end'))
  assert.equal(log.length, 6)
})

void test('a full inbox pauses its stream until it is empty', async () => {
  const [clock, log] = [new SimClock(), [] as unknown[]]
  const feed = open(new Inboxes(clock, failingBarrier), log)
  for (const first of [1, 2]) feed.add(first, 512 * KIB)
  await clock.advance(0)
  assert.deepEqual(log, ['pause', 1, 2, 'resume'])
})

void test('many inboxes hold at most 16 MiB together', async () => {
  const [clock, log] = [new SimClock(), [] as unknown[]]
  const inboxes = new Inboxes(clock, failingBarrier)
  for (let i = 0; i < 100; i++) {
    open(inboxes, log).add(i, 512 * KIB)
    assert.ok(inboxes.totalBytes <= 16 * KIB * KIB)
  }
  await clock.advance(0)
  assert.deepEqual([log.length, inboxes.totalBytes], [100, 0])
})

void test('an exception ends one inbox, which then holds nothing', async () => {
  const [clock, log] = [new SimClock(), [] as unknown[]]
  const inboxes = new Inboxes(clock, failingBarrier)
  const [broken, other] = [open(inboxes, log), open(inboxes, log)]
  for (const first of [255, 1]) broken.add(first, 200 * KIB)
  other.add(2)
  await clock.advance(0)
  broken.add(3)
  await clock.advance(0)
  assert.deepEqual([log, inboxes.totalBytes], [['Error: malformed', 2], 0])
})
