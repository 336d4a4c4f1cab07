import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Clock, systemClock } from './clock.ts'
import { LongWork, type Steps, allAtOnce } from './long-work.ts'

/** A clock on which every look at the time takes a millisecond. */
function slowClock(): Clock {
  let nowMs = 0
  return { ...systemClock, monotonicMs: () => nowMs++ }
}

function* count(name: string, steps: number, log: string[]): Steps<string> {
  for (let i = 1; i <= steps; i++) {
    log.push(`${name}${i}`)
    yield
  }
  return name
}

void test('pieces take turns, a slice each, and other work comes in between', async () => {
  const log: string[] = []
  const work = new LongWork(slowClock(), { sliceMs: 2 })
  const both = [work.run(count('a', 5, log)), work.run(count('b', 3, log))]
  const arrived = (): void => {
    log.push('other')
    if (log.length < 9) setImmediate(arrived)
  }
  setImmediate(arrived)
  assert.deepEqual(await Promise.all(both), ['a', 'b'])
  assert.deepEqual(log, ['a1', 'a2', 'other', 'b1', 'b2', 'other', 'a3', 'a4', 'other', 'b3', 'a5'])
})

void test('with slices of no time, each step has a turn of its own', async () => {
  const log: string[] = []
  const done = new LongWork(systemClock, { sliceMs: 0 }).run(count('a', 3, log))
  const arrived = (): void => {
    log.push('other')
    if (log.length < 6) setImmediate(arrived)
  }
  setImmediate(arrived)
  await done
  assert.deepEqual(log, ['a1', 'other', 'a2', 'other', 'a3', 'other'])
})

void test('what asks for it comes before the next slice, but cannot put long work off for ever', async () => {
  const log: string[] = []
  const work = new LongWork(systemClock, { sliceMs: 0 })
  let isDone = false
  const done = work.run(count('a', 3, log)).then(() => (isDone = true))
  const urgent = (): void => {
    if (log.length === 0) log.push('urgent')
    if (!isDone) work.before(urgent)
  }
  work.before(urgent)
  await done
  assert.deepEqual(log, ['urgent', 'a1', 'a2', 'a3'])
})

void test('long work misses the turns before more is expected, but not for ever', async () => {
  const log: string[] = []
  const work = new LongWork(systemClock, { sliceMs: 0 })
  let isDone = false
  const arrived = (): void => {
    if (isDone) return
    log.push('.')
    work.expectMore()
    setImmediate(arrived)
  }
  const done = work.run(count('a', 2, log))
  arrived()
  await done
  isDone = true
  assert.equal(log.join(''), '.........a1.........a2.........')
})

void test('work that nobody wants any more ends early and cleans up', async () => {
  let isWanted = true
  let hasCleanedUp = false
  function* endless(): Steps<void> {
    try {
      for (;;) {
        isWanted = false
        yield
      }
    } finally {
      hasCleanedUp = true
    }
  }
  const work = new LongWork(systemClock, { sliceMs: 0 })
  assert.equal(await work.run(endless(), () => isWanted), undefined)
  assert.ok(hasCleanedUp)
})

void test('an error ends its own piece alone', async () => {
  const work = new LongWork(systemClock, { sliceMs: 0 })
  // oxlint-disable-next-line require-yield -- it fails in its first step
  function* failing(): Steps<void> {
    throw new Error('broken')
  }
  const failed = work.run(failing())
  const other = work.run(count('a', 2, []))
  await assert.rejects(failed, { message: 'broken' })
  assert.equal(await other, 'a')
})

void test('all steps can be done at once', () => {
  const log: string[] = []
  assert.equal(allAtOnce(count('a', 3, log)), 'a')
  assert.deepEqual(log, ['a1', 'a2', 'a3'])
})

void test('the last step may ask for work before the next slice', async () => {
  const work = new LongWork(systemClock)
  const log: string[] = []
  function* steps(): Steps<void> {
    yield
    work.before(() => log.push('before'))
  }
  await work.run(steps())
  await new Promise(setImmediate)
  assert.equal(await work.run(count('a', 1, log)), 'a')
  assert.deepEqual(log, ['before', 'a1'])
})
