import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError } from '@etcd-ts/api'
import { Barrier, messageOf } from '@etcd-ts/platform'
import { silentLimitLog } from '../../common/log/testing/silent-limit-log.ts'
import { Proposals, type Waiter } from './proposals.ts'
import { type PendingRead, ReadIndex } from './read-index.ts'
import { RequestIds } from './request-id.ts'

const TIMEOUT = new ApiError('timeout')
const INTERNAL = 'failed: etcdserver: internal error; see the server log'

function world(): {
  barrier: Barrier
  events: string[]
  waiter: (isBroken: boolean) => Waiter & PendingRead
} {
  const events: string[] = []
  const waiter = (isBroken: boolean): Waiter & PendingRead => {
    const done = (): boolean => {
      if (isBroken) throw new TypeError('bug')
      events.push('done')
      return true
    }
    const failed = (error: unknown): unknown =>
      error === TIMEOUT ? done() : events.push(`failed: ${messageOf(error)}`)
    return {
      deadlineMs: 0,
      entry: undefined,
      ended: false,
      applied: done,
      ready: done,
      readyBefore: done,
      failed,
    }
  }
  return { barrier: new Barrier((error) => events.push(`reported: ${messageOf(error)}`)), events, waiter }
}

for (const [name, settle] of Object.entries<(proposals: Proposals) => void>({
  applied: (proposals) => [1, 2].forEach((id) => proposals.resolve(id, undefined)),
  rejected: (proposals) => [1, 2].forEach((id) => proposals.reject(id, TIMEOUT)),
  expired: (proposals) => proposals.expire(1, () => TIMEOUT),
}))
  void test(`a proposal whose waiter throws when it is ${name} fails alone`, () => {
    const { barrier, events, waiter } = world()
    const proposals = new Proposals(barrier, silentLimitLog)
    proposals.register(1, waiter(true), Uint8Array.of(1))
    proposals.register(2, waiter(false), Uint8Array.of(2))
    settle(proposals)
    assert.deepEqual(events, ['reported: bug', INTERNAL, 'done'])
  })

for (const [name, settle] of Object.entries<(reads: ReadIndex) => void>({
  ready: (reads) => reads.applied(5),
  'passing a large entry': (reads) => reads.passUnapplied(),
  expired: (reads) => reads.expire(1, () => TIMEOUT),
}))
  void test(`a read that throws when it is ${name} fails alone`, () => {
    const { barrier, events, waiter } = world()
    const reads = new ReadIndex(new RequestIds(1n, 0), barrier)
    reads.add(waiter(true))
    reads.add(waiter(false))
    reads.confirm(reads.startRound(0)!, 5, 4)
    settle(reads)
    reads.applied(5)
    assert.deepEqual(events, ['reported: bug', INTERNAL, 'done'])
  })
