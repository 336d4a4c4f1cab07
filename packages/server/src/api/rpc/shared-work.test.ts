import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Scheduler, type Task, systemClock } from '@etcd-ts/platform'
import { SharedWork } from './shared-work.ts'

const wanted = { ended: false }

/** Work that says how often it has begun. */
function counted(): { readonly begun: number; readonly steps: () => Task<{ number: number }> } {
  const work = {
    begun: 0,
    *steps(): Task<{ number: number }> {
      const number = ++work.begun
      yield
      yield
      return { number }
    },
  }
  return work
}

void test('all who ask before it begins get the same result; whoever comes later gets a new one', async () => {
  const shared = new SharedWork(new Scheduler(systemClock, { sliceMs: 0 }))
  const { steps } = counted()
  const ask = (): Promise<{ number: number }> => shared.run('a', steps, wanted)
  const [first, second] = [ask(), ask()]
  const late = new Promise((resolve) => setImmediate(() => resolve(ask())))
  assert.deepEqual(await first, { number: 1 })
  assert.equal(await first, await second)
  assert.deepEqual(await late, { number: 2 })
})

void test('a caller sees every write that preceded it, whether the read is queued or running', async () => {
  const scheduler = new Scheduler(systemClock, { sliceMs: 0 })
  const shared = new SharedWork(scheduler)
  let revision = 1
  function* readAt(pinned: number): Task<number> {
    yield
    yield
    return pinned
  }
  const read = (): Promise<number> => shared.run('a', () => readAt(revision), wanted)
  const first = read()
  revision = 2
  const whileQueued = read()
  await scheduler.pause({ priority: 'request' })
  revision = 3
  const whileRunning = read()
  assert.deepEqual(await Promise.all([first, whileQueued, whileRunning]), [2, 2, 3])
})

void test('a caller does not join work that was cancelled in the same slice', async () => {
  const scheduler = new Scheduler(systemClock, { sliceMs: Infinity })
  const shared = new SharedWork(scheduler)
  const { steps } = counted()
  const late = scheduler.pause({ priority: 'request' }).then(() => shared.run('a', steps, wanted))
  await assert.rejects(shared.run('a', steps, { ended: true }), { reason: 'canceled' })
  assert.deepEqual(await late, { number: 1 })
})

void test('work of another name is done apart', async () => {
  const shared = new SharedWork(new Scheduler(systemClock))
  const { steps } = counted()
  const results = await Promise.all(['a', 'b', 'a'].map((name) => shared.run(name, steps, wanted)))
  assert.deepEqual(results, [{ number: 1 }, { number: 2 }, { number: 1 }])
})

void test('it goes on as long as one of its callers is there', async () => {
  const shared = new SharedWork(new Scheduler(systemClock, { sliceMs: 0 }))
  const work = counted()
  const gone = { ended: false }
  const both = [shared.run('a', work.steps, gone), shared.run('a', work.steps, wanted)]
  gone.ended = true
  assert.deepEqual(await Promise.all(both), [{ number: 1 }, { number: 1 }])
  await assert.rejects(shared.run('a', work.steps, gone), { reason: 'canceled' })
  // What has ended before it began is not there for others.
  assert.deepEqual(await shared.run('a', work.steps, wanted), { number: 2 })
  assert.equal(work.begun, 2)
})

void test('an error reaches all of them', async () => {
  const shared = new SharedWork(new Scheduler(systemClock))
  // eslint-disable-next-line require-yield
  function* fails(): Task<never> {
    throw new Error('compacted')
  }
  const both = [shared.run('a', fails, wanted), shared.run('a', fails, wanted)]
  for (const each of both) await assert.rejects(each, /compacted/)
})
