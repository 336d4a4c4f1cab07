import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError } from '@etcd-ts/api'
import { silentLimitLog } from '../../common/log/testing/silent-limit-log.ts'
import { Proposals, type Waiter } from './proposals.ts'
import { failingBarrier } from '../../common/log/testing/failing-barrier.ts'

const BYTE = new Uint8Array(1)

function waiter(deadlineMs: number): Waiter & { readonly outcomes: unknown[] } {
  const outcomes: unknown[] = []
  return {
    deadlineMs,
    entry: undefined,
    ended: false,
    outcomes,
    applied: (result) => outcomes.push(result),
    failed: (error) => outcomes.push((error as Error).message),
  }
}

void test('a waiter hears of its entry once', () => {
  const proposals = new Proposals(failingBarrier, silentLimitLog)
  const call = waiter(10)
  proposals.register(1, call, new Uint8Array(5))
  proposals.resolve(1, 'done')
  proposals.resolve(1, 'again')
  proposals.reject(1, new Error('late'))
  assert.deepEqual(call.outcomes, ['done'])
  assert.equal(proposals.size, 0)
})

void test('expiry fails only the proposals whose deadline has passed', () => {
  const proposals = new Proposals(failingBarrier, silentLimitLog)
  const calls = [waiter(10), waiter(11), waiter(12)] as const
  for (const [id, call] of calls.entries()) proposals.register(id, call, BYTE)
  proposals.expire(11, () => new ApiError('timeout'))
  assert.deepEqual(
    calls.map((call) => call.outcomes.length),
    [1, 1, 0],
  )
})

void test('pending proposals are bounded in number and size, and completing them frees capacity', () => {
  const proposals = new Proposals(failingBarrier, silentLimitLog)
  const half = new Uint8Array(128 * 1024 * 1024)
  proposals.register(1, waiter(10), half)
  proposals.register(2, waiter(10), half)
  assert.throws(() => proposals.register(3, waiter(10), BYTE), /too many requests/)
  proposals.resolve(1, undefined)
  proposals.register(3, waiter(10), BYTE)
  proposals.rejectAll(new Error('stopped'))
  for (let id = 0; id < 50_000; id++) proposals.register(id, waiter(10), BYTE)
  assert.throws(() => proposals.register(50_000, waiter(10), BYTE), /too many requests/)
})
