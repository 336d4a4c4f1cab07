import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError, etcdserverpb } from '@etcd-ts/api'
import { Code, type Status, type StreamMethod } from '@etcd-ts/grpc'
import { SimClock } from '@etcd-ts/testkit'
import { Activity } from '../activity/activity.ts'
import { authParts } from '../../state-machine/auth/testing/auth-parts.ts'
import { LocalCall } from './local-call.ts'
import type { RenewalWaiter } from '../../state-machine/lease/leader-leases.ts'
import { KeepAliveStream } from './keep-alive-stream.ts'
import { failingBarrier } from '../../common/log/testing/failing-barrier.ts'

const { LeaseKeepAliveRequest, LeaseKeepAliveResponse } = etcdserverpb

/** A client's stream, and renewals that a test answers. */
class World {
  readonly waiting: { readonly leaseId: bigint; readonly waiter: RenewalWaiter }[] = []
  readonly answers: { readonly ID: bigint; readonly TTL: bigint; readonly revision: number | undefined }[] =
    []
  readonly sizes: number[] = []
  status: Status | undefined
  revision = 5
  takesMore = true
  readonly call: LocalCall

  constructor() {
    const metadata = { get: () => undefined, getBinary: () => undefined, entries: () => [] }
    this.call = new LocalCall(
      {
        onMessage: (message) => {
          const { ID, TTL, header } = LeaseKeepAliveResponse.decode(Uint8Array.from(message))
          this.answers.push({ ID, TTL, revision: header?.revision })
          this.sizes.push(message.length)
          return this.takesMore
        },
        bufferedBytes: () => 0,
        onEnd: (status) => (this.status = status),
        onResume: () => undefined,
      },
      { path: '', metadata, timeoutMs: undefined, barrier: failingBarrier, clock: new SimClock() },
    )
    const auth = authParts()
    const method: StreamMethod = {
      kind: 'stream',
      handle: (call) =>
        void new KeepAliveStream(call, {
          ...auth,
          activity: new Activity({ ...auth, clock: new SimClock(), config: { warningApplyDurationMs: 100 } }),
          memberId: 2n,
          cluster: { id: 1n },
          loop: { term: 3, deadlineMs: () => 7000 },
          store: this,
          leaseRouter: {
            renew: (leaseId, waiter) => void this.waiting.push({ leaseId, waiter }),
          },
        }),
    }
    this.call.startStream(method)
  }

  send(ID: bigint): void {
    this.call.deliver(LeaseKeepAliveRequest.encode({ ID }))
  }

  /** Answers the renewal in this place. */
  renewed(place: number, ttl: number): void {
    this.waiting[place]?.waiter.renewed(ttl)
  }

  get answered(): bigint[] {
    return this.answers.map(({ ID }) => ID)
  }
}

void test('each request has one answer, in order', () => {
  const world = new World()
  for (const id of [1n, 2n, 1n]) world.send(id)
  world.renewed(1, 20)
  assert.deepEqual(world.answers, [])
  world.renewed(0, 10)
  assert.deepEqual(world.answers, [
    { ID: 1n, TTL: 10n, revision: 5 },
    { ID: 2n, TTL: 20n, revision: 5 },
  ])
  world.renewed(2, 10)
  assert.deepEqual(world.answered, [1n, 2n, 1n])
})

void test('the header is as old as the request', () => {
  const world = new World()
  world.send(1n)
  world.revision = 6
  world.renewed(0, 10)
  assert.equal(world.answers[0]?.revision, 5)
})

void test('of a lease that is not there the answer has no TTL, and the stream goes on', () => {
  const world = new World()
  world.send(1n)
  world.send(1n)
  world.renewed(0, 0)
  world.renewed(1, 10)
  assert.deepEqual(
    world.answers.map(({ TTL }) => TTL),
    [0n, 10n],
  )
  const [without = 0, withTtl = 0] = world.sizes
  assert.equal(withTtl - without, 2)
  assert.equal(world.status, undefined)
})

void test('any other error ends the stream, after the answers before it', () => {
  const world = new World()
  for (const id of [1n, 2n, 3n]) world.send(id)
  world.waiting[1]?.waiter.failed(new ApiError('timeout'))
  world.renewed(2, 10)
  assert.equal(world.status, undefined)
  world.renewed(0, 10)
  assert.deepEqual(world.answered, [1n])
  assert.deepEqual(world.status, { code: Code.Unavailable, message: 'etcdserver: request timed out' })
  assert.ok(world.waiting[2]?.waiter.ended)
})

void test('a client that has sent its last request gets all answers, and then the end', () => {
  const world = new World()
  world.send(1n)
  world.call.halfClose()
  assert.equal(world.status, undefined)
  world.renewed(0, 10)
  assert.deepEqual(world.answered, [1n])
  assert.deepEqual(world.status, { code: Code.Ok, message: '' })
})

void test('a client that does not read its answers is not read from', () => {
  const world = new World()
  world.takesMore = false
  for (const id of [1n, 2n]) world.send(id)
  world.renewed(0, 10)
  world.renewed(1, 10)
  assert.deepEqual(world.answered, [1n])
  world.send(3n)
  assert.equal(world.waiting.length, 2)
  world.takesMore = true
  world.call.drained()
  assert.deepEqual(world.answered, [1n, 2n])
  assert.equal(world.waiting.length, 3)
})

void test('a client with many renewals under way is not read from until some are done', () => {
  const world = new World()
  for (let id = 1n; id <= 300n; id++) world.send(id)
  const { length } = world.waiting
  assert.ok(length < 300)
  world.renewed(0, 10)
  assert.equal(world.waiting.length, length + 1)
  for (let place = 1; place < world.waiting.length; place++) world.renewed(place, 10)
  assert.equal(world.answered.length, 300)
})

void test('what is no request ends the stream', () => {
  const world = new World()
  world.call.deliver(Buffer.from([0xff]))
  assert.equal(world.status?.code, Code.Internal)
})
