import assert from 'node:assert/strict'
import { after, describe, test } from 'node:test'
import { SimClock } from '@etcd-ts/platform'
import { MemoryBudget } from './memory-budget.ts'
import type { ResponseBudget, ResponseReader } from './response-budget.ts'

class Reader implements ResponseReader {
  connection: object = this
  waitingCalls = 0
  ended = false
  waitingBytes = 0
  isReading = true
}

const MB = 1_000_000
const newBudget = (): ResponseBudget => new MemoryBudget(200 * MB).responses

/** Requests a reservation, and logs `name` when it is granted. */
function ask(budget: ResponseBudget, reader: Reader, megabytes: number, name: string, log: string[]): void {
  void budget.reserve(reader, megabytes * MB).then(() => log.push(name))
}

function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve))
}

void describe('the memory for answers', () => {
  // The budget's timer does not keep the process alive.
  const alive = setInterval(() => undefined, 1000)
  after(() => clearInterval(alive))

  void test('is granted immediately while there is enough', async () => {
    const budget = newBudget()
    assert.equal(await budget.reserve(new Reader(), 40 * MB), true)
    assert.equal(await budget.reserve(new Reader(), 60 * MB), true)
    assert.equal(budget.unsent.totalBytes, 100 * MB)
    assert.equal(budget.isTight, true)
  })

  void test('clients that do not read leave half of it to the others', async () => {
    const budget = newBudget()
    const log: string[] = []
    const deaf = Array.from({ length: 10 }, () => Object.assign(new Reader(), { isReading: false }))
    deaf.forEach((reader, i) => ask(budget, reader, 20, `deaf ${i}`, log))
    await turn()
    assert.deepEqual(log, ['deaf 0', 'deaf 1'])
    const reader = new Reader()
    assert.equal(await budget.reserve(reader, 50 * MB), true)
    budget.release(reader)
    // This client starts reading.
    deaf[7]!.isReading = true
    budget.release(deaf[0]!)
    await turn()
    assert.ok(log.includes('deaf 7'))
  })

  void test('the client for which the least waits comes first', async () => {
    const budget = newBudget()
    const connection = {}
    const greedy = Array.from({ length: 6 }, () => Object.assign(new Reader(), { connection }))
    const log: string[] = []
    greedy.forEach((reader, i) => ask(budget, reader, 25, `greedy ${i}`, log))
    await turn()
    ask(budget, new Reader(), 25, 'modest', log)
    budget.release(greedy[0]!)
    await turn()
    assert.deepEqual(log, ['greedy 0', 'greedy 1', 'greedy 2', 'greedy 3', 'modest'])
  })

  void test('a response that is larger than the budget waits for another above half of the room, and for its client to read', async () => {
    const budget = newBudget()
    const [first, second] = [new Reader(), new Reader()]
    const deaf = Object.assign(new Reader(), { isReading: false })
    const log: string[] = []
    ask(budget, deaf, 1000, 'deaf', log)
    assert.equal(await budget.reserve(first, 60 * MB), true)
    ask(budget, second, 1000, 'second', log)
    await turn()
    assert.deepEqual(log, [])
    budget.release(first)
    await turn()
    assert.deepEqual(log, ['second'])
  })

  void test('a very large response does not wait for slow readers that fit into the room', async () => {
    const budget = newBudget()
    for (let i = 0; i < 2; i++) await budget.reserve(new Reader(), 40 * MB)
    assert.ok(budget.allows(new Reader(), 70 * MB))
  })

  void test('smaller responses do not wait for one that is larger than the budget', async () => {
    const budget = newBudget()
    await budget.reserve(new Reader(), 1000 * MB)
    const beside = Object.assign(new Reader(), { isReading: false, waitingCalls: 1 })
    assert.ok(budget.allows(beside, 10 * MB) && !budget.isContended && !budget.isOverrunBy(10 * MB))
  })

  void test('responses up to 512 KiB may take a quarter more', async () => {
    const budget = newBudget()
    const modestBytes = 512 * 1024
    for (let i = 0; i < 10; i++) await budget.reserve(new Reader(), 10 * MB)
    assert.ok(!budget.allows(new Reader(), modestBytes + 1))
    for (let i = 0; i < 100 && budget.allows(new Reader(), modestBytes); i++)
      await budget.reserve(new Reader(), modestBytes)
    assert.equal(Math.ceil(budget.unsent.totalBytes / MB), 125)
  })

  void test('small responses have their quarter, however far large ones exceed the room', async () => {
    const budget = newBudget()
    for (let i = 0; i < 15; i++) budget.unsent.count({ heldBytes: 0 }, 10 * MB)
    for (let i = 0; i < 1000 && budget.allows(new Reader(), MB / 10); i++)
      await budget.reserve(new Reader(), MB / 10)
    assert.equal(budget.unsent.totalBytes, 175 * MB)
  })

  void test('slow readers of large responses all finish within the room, and delay no small response', async () => {
    const clock = new SimClock()
    const budget = new MemoryBudget(200 * MB, Infinity, clock).responses
    const readers = Array.from({ length: 20 }, () => new Reader())
    const log: string[] = []
    readers.forEach((reader, i) => ask(budget, reader, 15, `list ${i}`, log))
    for (const reader of readers) {
      await clock.advance(10_000)
      assert.ok(budget.allows(new Reader(), 6000))
      assert.ok(budget.unsent.totalBytes <= 100 * MB)
      assert.equal(budget.release(reader), 15 * MB)
    }
  })

  for (const megabytes of [40, 1000])
    void test(`responses of ${megabytes} MB are not starved by smaller ones that keep refilling the room`, async () => {
      const clock = new SimClock()
      const budget = new MemoryBudget(200 * MB, Infinity, clock).responses
      const admitted: Reader[] = []
      const request = (bytes: number): Reader => {
        const reader = new Reader()
        void budget.reserve(reader, bytes).then(() => admitted.push(reader))
        return reader
      }
      for (let i = 0; i < 10; i++) request(10 * MB)
      const large = new Set([1, 2, 3].map(() => request(megabytes * MB)))
      for (let round = 0; round < 60; round++) {
        await clock.advance(100)
        assert.ok(budget.allows(new Reader(), 6000))
        assert.ok(budget.unsent.totalBytes <= (125 + megabytes) * MB)
        const finished = admitted.shift()!
        budget.release(finished)
        if (!large.delete(finished)) request(10 * MB)
      }
      assert.equal(large.size, 0)
    })

  void test('a producer that is told to try again finds its memory kept', async () => {
    const budget = newBudget()
    const [first, second] = [new Reader(), new Reader()]
    await budget.reserve(first, 100 * MB)
    await new Promise<void>((retry) => {
      assert.ok(!budget.admits(second, 100 * MB, retry))
      budget.release(first)
    })
    assert.ok(!budget.allows(first, 100 * MB))
    assert.ok(budget.admits(second, 100 * MB, assert.fail))
    assert.equal(budget.unsent.totalBytes, 0)
  })

  void test('a slow producer keeps its turn until it stops producing', async () => {
    const clock = new SimClock()
    const budget = new MemoryBudget(200 * MB, Infinity, clock).responses
    const [first, slow] = [new Reader(), new Reader()]
    let isProducing = false
    const retry = (): void => void (isProducing = true)
    await budget.reserve(first, 100 * MB)
    assert.ok(!budget.admits(slow, 100 * MB, retry, () => isProducing))
    budget.release(first)
    await clock.advance(30_000)
    assert.ok(!budget.allows(first, 100 * MB))
    isProducing = false
    await clock.advance(2000)
    assert.equal(budget.unsent.totalBytes, 0)
  })

  void test('whoever has gone waits no longer', async () => {
    const budget = newBudget()
    const reader = new Reader()
    const leaving = new Reader()
    await budget.reserve(reader, 100 * MB)
    const late = budget.reserve(leaving, 100 * MB)
    leaving.ended = true
    assert.equal(await late, false)
    budget.release(reader)
    assert.equal(budget.unsent.totalBytes, 0)
  })
})
