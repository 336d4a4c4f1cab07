import assert from 'node:assert/strict'
import { after, describe, test } from 'node:test'
import { ResponseBudget, type ResponseReader } from './response-budget.ts'

class Reader implements ResponseReader {
  readonly connection = this
  waitingBytes = 0
  isReading = true
}

const wanted = (): boolean => true

/** Requests a reservation, and logs `name` when it is granted. */
function ask(budget: ResponseBudget, reader: Reader, bytes: number, name: string, log: string[]): void {
  void budget.reserve(reader, bytes, wanted).then(() => log.push(name))
}

function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve))
}

void describe('the memory for answers', () => {
  // The budget's timer does not keep the process alive.
  const alive = setInterval(() => undefined, 1000)
  after(() => clearInterval(alive))

  void test('is granted immediately while there is enough', async () => {
    const budget = new ResponseBudget(100)
    assert.equal(await budget.reserve(new Reader(), 40, wanted), true)
    assert.equal(await budget.reserve(new Reader(), 60, wanted), true)
    assert.equal(budget.usedBytes, 100)
    assert.equal(budget.isExhausted, true)
  })

  void test('clients that do not read leave half of it to the others', async () => {
    const budget = new ResponseBudget(100)
    const log: string[] = []
    const deaf = Array.from({ length: 10 }, () => Object.assign(new Reader(), { isReading: false }))
    deaf.forEach((reader, i) => ask(budget, reader, 20, `deaf ${i}`, log))
    await turn()
    assert.deepEqual(log, ['deaf 0', 'deaf 1'])
    const reader = new Reader()
    assert.equal(await budget.reserve(reader, 50, wanted), true)
    budget.release(reader, 50)
    // This client starts reading.
    deaf[7]!.isReading = true
    budget.release(deaf[0]!, 20)
    await turn()
    assert.ok(log.includes('deaf 7'))
  })

  void test('the client for which the least waits comes first', async () => {
    const budget = new ResponseBudget(100)
    const [greedy, modest] = [new Reader(), new Reader()]
    const log: string[] = []
    for (let i = 0; i < 4; i++) ask(budget, greedy, 50, `greedy ${i}`, log)
    await turn()
    ask(budget, modest, 50, 'modest', log)
    budget.release(greedy, 50)
    await turn()
    assert.deepEqual(log, ['greedy 0', 'greedy 1', 'modest'])
  })

  void test('a response that is larger than the budget is admitted when half is free, for a client that reads', async () => {
    const budget = new ResponseBudget(100)
    const [first, second] = [new Reader(), new Reader()]
    const deaf = Object.assign(new Reader(), { isReading: false })
    const log: string[] = []
    ask(budget, deaf, 1000, 'deaf', log)
    assert.equal(await budget.reserve(first, 60, wanted), true)
    ask(budget, second, 1000, 'second', log)
    await turn()
    assert.deepEqual(log, [])
    budget.release(first, 60)
    await turn()
    assert.deepEqual(log, ['second'])
  })

  void test('whoever has gone waits no longer', async () => {
    const budget = new ResponseBudget(100)
    const reader = new Reader()
    let isWanted = true
    await budget.reserve(reader, 100, wanted)
    const late = budget.reserve(reader, 100, () => isWanted)
    isWanted = false
    assert.equal(await late, false)
    budget.release(reader, 100)
    assert.equal(budget.usedBytes, 0)
  })
})
