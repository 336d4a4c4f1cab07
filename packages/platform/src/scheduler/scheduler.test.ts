import assert from 'node:assert/strict'
import { getEventListeners } from 'node:events'
import { test } from 'node:test'
import { setImmediate as nextIteration } from 'node:timers/promises'
import { type Clock, systemClock } from '../clock.ts'
import { Condition } from './condition.ts'
import type { SchedulerOptions } from './limits.ts'
import { type Priority, Scheduler } from './scheduler.ts'
import { type Task, type TaskSignal, runToCompletion } from './task.ts'

/** A scheduler on the real event loop, with a clock that only the steps of `count` advance, by 1 ms each. */
function setUp(options: SchedulerOptions = {}) {
  const log: string[] = []
  let nowMs = 0
  const clock: Clock = {
    ...systemClock,
    monotonicMs: () => nowMs,
    sleep: (delayMs) => {
      log.push(`rest${delayMs}`)
      return nextIteration().then(() => nextIteration(true))
    },
  }
  const scheduler = new Scheduler(clock, options)
  function* count(name: string, steps: number): Task<string> {
    for (let i = 0; i < steps; i++) {
      if (i > 0) yield
      log.push(name)
      nowMs++
    }
    return name
  }
  const run = (name: string, steps: number, priority: Priority = 'request'): Promise<string> =>
    scheduler.run(count(name, steps), { priority })
  /** Calls `each` once per iteration until `work` is done. @returns the log */
  const during = async (work: Promise<unknown>, each: () => unknown = () => log.push('.')) => {
    let isDone = false
    void work.finally(() => (isDone = true))
    for (await nextIteration(); !isDone; await nextIteration()) each()
    return log.join('')
  }
  return { scheduler, log, count, run, during }
}

void test('tasks of one priority take turns, and other work runs between slices', async () => {
  const { run, during } = setUp()
  const both = Promise.all([run('a', 5), run('b', 3)])
  assert.equal(await during(both), 'aa.bb.aa.ba')
  assert.deepEqual(await both, ['a', 'b'])
})

void test('with a slice of 0 ms, each iteration runs one step', async () => {
  const { run, during } = setUp({ sliceMs: 0 })
  assert.equal(await during(run('a', 3)), 'a.a.a')
})

void test('all priorities share one slice, the highest first', async () => {
  const { run, during } = setUp({ sliceMs: 3 })
  const all = [run('b', 2, 'background'), run('q', 2), run('w', 2, 'watch'), run('r', 2, 'raft')]
  assert.equal(await during(Promise.all(all)), 'rrw.wqq.bb')
})

void test('no priority starves', async () => {
  const { log, run } = setUp({ sliceMs: 0 })
  await Promise.all([run('b', 2, 'background'), run('q', 2), run('w', 2, 'watch'), run('r', 9, 'raft')])
  assert.equal(log.join(''), 'rrrrwqbrrwqbrrr')
})

void test('background tasks rest only while the member is serving requests', async () => {
  const idle = setUp()
  assert.equal(await idle.during(idle.run('b', 6, 'background')), 'bb.bb.bb')

  const { scheduler, log, run } = setUp()
  scheduler.beforeSlice('raft', () => log.push('R'))
  await run('b', 14, 'background')
  assert.equal(log.join(' '), `R ${'b b rest2 '.repeat(5)}b b b b`)
})

void test('work outside the scheduler rests in proportion to the load, and not on an idle member', async () => {
  const { scheduler, log } = setUp()
  for (const batches of [0, 1, 0, 3, 9]) {
    for (let i = 0; i < batches; i++) scheduler.beforeSlice('raft', () => undefined)
    await scheduler.pause({ priority: 'background' })
    await scheduler.rest(4.2, { msPerBatch: 1 })
  }
  scheduler.beforeSlice('raft', () => undefined)
  await scheduler.rest(19, { requests: 6, msPerBatch: 1 })
  assert.equal(log.join(' '), 'rest1 rest3 rest5 rest11')
})

void test('other priorities run while background tasks rest', async () => {
  const { scheduler, log, run } = setUp()
  const done = run('b', 4, 'background')
  scheduler.beforeSlice('raft', () => undefined)
  await nextIteration()
  await Promise.all([done, run('q', 1)])
  assert.equal(log.join(' '), 'b b rest2 q b b rest2')
})

void test('Raft and watch callbacks precede the slice, but cannot postpone it for ever', async () => {
  const { scheduler, log, run } = setUp({ sliceMs: 0 })
  let isDone = false
  const done = run('a', 3).then(() => (isDone = true))
  const raft = (): void => {
    log.push('R')
    if (!isDone) scheduler.beforeSlice('raft', raft)
  }
  scheduler.beforeSlice('watch', () => log.push('W'))
  scheduler.beforeSlice('raft', raft)
  await done
  assert.match(log.join(''), /^WRa(R{1,2}a){2}$/)
})

void test('a step may call `beforeSlice` and queue tasks', async () => {
  const { scheduler, log, run } = setUp({ sliceMs: 0 })
  let inner: Promise<string> | undefined
  function* task(): Task<void> {
    yield
    inner = run('a', 2)
    scheduler.beforeSlice('raft', () => log.push('R'))
  }
  await scheduler.run(task(), { priority: 'raft' })
  await inner
  assert.equal(log.join(''), 'Raa')
})

void test('`expectMore` skips slices, but not for ever', async () => {
  const { scheduler, log, run, during } = setUp({ sliceMs: 0 })
  scheduler.expectMore()
  const shown = await during(run('a', 2), () => {
    log.push('.')
    scheduler.expectMore()
  })
  assert.equal(shown, '........a.........a')
})

void test('an abort runs `finally` blocks and no further step, and rejects with its reason', async () => {
  const { scheduler, log } = setUp({ sliceMs: 0 })
  const controller = new AbortController()
  const reason = new Error('gone')
  function* endless(): Task<void> {
    try {
      for (;;) {
        log.push('step')
        controller.abort(reason)
        yield
      }
    } finally {
      log.push('finally')
    }
  }
  const options = { priority: 'request', signal: controller.signal } as const
  await assert.rejects(scheduler.run(endless(), options), (error) => error === reason)
  await assert.rejects(scheduler.run(endless(), { ...options, inline: true }), (error) => error === reason)
  assert.deepEqual(log, ['step', 'finally'])
})

for (const inline of [false, true])
  void test(`an error reaches the caller and no other task (inline: ${inline})`, async () => {
    const { scheduler, run } = setUp()
    function* failing(): Task<void> {
      yield
      throw new Error('broken')
    }
    const other = run('a', 5)
    await assert.rejects(scheduler.run(failing(), { priority: 'request', inline }), { message: 'broken' })
    assert.equal(await other, 'a')
  })

void test('a short task runs inline, and the rest of a long one is queued', async () => {
  const { scheduler, log, count } = setUp({ rowsPerStep: 1, inlineRows: 2 })
  assert.equal(scheduler.runInline(count('a', 3))?.value, 'a')
  const done = scheduler.run(count('b', 4), { priority: 'request', inline: true })
  assert.equal(log.join(''), 'aaabbb')
  assert.equal(await done, 'b')
})

void test('`runSlice` stops when the slice is over', () => {
  const { scheduler, log, count } = setUp()
  const task = count('a', 5)
  assert.equal(scheduler.runSlice(task), undefined)
  assert.equal(log.length, 2)
  assert.equal(runToCompletion(task), 'a')
})

void test('`onSlice` reports how long each slice took', async () => {
  const { scheduler, count } = setUp()
  const slices: number[] = []
  await scheduler.run(count('a', 5), { priority: 'background', onSlice: (tookMs) => slices.push(tookMs) })
  assert.deepEqual(slices, [2, 2, 1])
})

void test('`pause` waits for tasks of a higher priority', async () => {
  const { scheduler, log, run } = setUp()
  const paused = scheduler.pause({ priority: 'background' }).then(() => log.push('p'))
  await Promise.all([paused, run('a', 4)])
  assert.equal(log.join(''), 'aaaap')
})

void test('a condition wakes its waiters when it is notified or their signal aborts', async () => {
  const condition = new Condition()
  const [kept, aborted] = [new AbortController(), new AbortController()]
  let isWoken = false
  condition.notify()
  const woken = condition.wait(kept.signal).then(() => (isWoken = true))
  const rejected = condition.wait(aborted.signal)
  aborted.abort(new Error('gone'))
  await assert.rejects(rejected, { message: 'gone' })
  await assert.rejects(condition.wait(aborted.signal), { message: 'gone' })
  assert.equal(isWoken, false)
  condition.notify()
  await woken
  assert.equal(getEventListeners(kept.signal, 'abort').length, 0)
})

/** A task that logs `w` before and after a wait, which the test settles. */
function waitingTask(log: string[]) {
  const wait = {
    signals: [] as (TaskSignal | undefined)[],
    resolve: (): void => assert.fail('the wait has not begun'),
    reject: (_error: Error): void => assert.fail('the wait has not begun'),
  }
  function* task(): Task<string> {
    try {
      log.push('w')
      yield (signal) => {
        wait.signals.push(signal)
        return new Promise((resolve, reject) => Object.assign(wait, { resolve, reject }))
      }
      log.push('w')
      return 'done'
    } finally {
      log.push('f')
    }
  }
  return { wait, task: task() }
}

for (const outcome of ['resolve', 'reject'] as const) {
  void test(`a task that waits lets others run, and goes on once its wait ${outcome}s`, async () => {
    const { scheduler, log, run } = setUp()
    const { wait, task } = waitingTask(log)
    const result = scheduler.run(task, { priority: 'raft' })
    await run('a', 5, 'background')
    assert.equal(log.join(''), 'waaaaa')
    wait[outcome](new Error('only a hint'))
    assert.equal(await result, 'done')
    assert.equal(wait.signals.length, 1)
  })
}

void test('a wait gets the signal of its task, which after an abort runs only its finally blocks', async () => {
  const { scheduler, log, run } = setUp()
  const { wait, task } = waitingTask(log)
  const controller = new AbortController()
  const result = scheduler.run(task, { priority: 'request', signal: controller.signal })
  await run('a', 1)
  assert.equal(wait.signals[0], controller.signal)
  controller.abort(new Error('gone'))
  wait.resolve()
  await assert.rejects(result, { message: 'gone' })
  assert.equal(log.join(''), 'waf')
})

void test('a synchronous run stops at a wait or ignores it, and never starts it', () => {
  const { scheduler, log } = setUp()
  const [inline, sliced, whole] = [waitingTask(log), waitingTask(log), waitingTask(log)]
  assert.equal(scheduler.runInline(inline.task), undefined)
  assert.equal(scheduler.runSlice(sliced.task), undefined)
  assert.equal(log.join(''), 'ww')
  assert.equal(runToCompletion(whole.task), 'done')
  for (const { wait } of [inline, sliced, whole]) assert.deepEqual(wait.signals, [])
})
