import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError, etcdserverpb } from '@etcd-ts/api'
import { type Entry, EntryType } from '@etcd-ts/raft'
import { LeaderLeases, UNDECIDED } from './leader-leases.ts'
import { LeaseWorld, REQUEST_TIMEOUT_MS, TestWaiter, settled } from './testing/lease-world.ts'

const NOT_PRIMARY = 'not a primary lessor'

function open(): { world: LeaseWorld; leases: LeaderLeases; renew: (leaseId?: bigint) => TestWaiter } {
  const world = new LeaseWorld()
  world.lessor.grant(1n, 10n)
  const leases = new LeaderLeases(world.parts())
  const renew = (leaseId = 1n): TestWaiter => {
    const waiter = new TestWaiter()
    leases.renew(leaseId, waiter)
    return waiter
  }
  return { world, leases, renew }
}

void test('a lease is extended on arrival, and renewed once a quorum has confirmed the leader', async () => {
  const { world, renew } = open()
  await world.clock.advance(5000)
  const waiter = renew()
  assert.equal(waiter.outcome, undefined)
  assert.equal(world.lessor.remainingMs(world.lessor.find(1n)!), 10_000)
  await world.clock.advance(6000)
  world.confirm()
  assert.equal(waiter.outcome, 10)
  assert.equal(world.lessor.remainingMs(world.lessor.find(1n)!), 10_000)
  assert.equal(world.metrics.lease.renewed, 1)
})

void test('a batch extends its leases on arrival, also those with a checkpoint', async () => {
  const { world, leases } = open()
  world.lessor.checkpoint({ id: 1n, remainingSeconds: 3 })
  await world.clock.advance(9000)
  void leases.renewMany([1n], Infinity)
  assert.equal(world.lessor.remainingMs(world.lessor.find(1n)!), 10_000)
})

void test('a large entry holds up only the renewals of leases that an entry behind it changes', () => {
  const { world, renew } = open()
  for (const leaseId of [2n, 3n]) world.lessor.grant(leaseId, 10n)
  const entryOf = (index: number, request: etcdserverpb.InternalRaftRequestInit): Entry => ({
    type: EntryType.EntryNormal,
    term: 1,
    index,
    data: etcdserverpb.InternalRaftRequest.encode({ header: { ID: 1n }, ...request }),
  })
  world.ahead.push(
    entryOf(6, { deleteRange: { key: Buffer.from('a'), rangeEnd: Buffer.from('b') } }),
    entryOf(7, { leaseRevoke: { ID: 2n } }),
    entryOf(8, { leaseCheckpoint: { checkpoints: [{ ID: 3n, remainingTTL: 5n }] } }),
  )
  const passes = (leaseId: bigint, index: number): boolean => {
    const waiter = renew(leaseId)
    const isDone = world.reads.pop()!.readyBefore!(index)
    assert.equal(waiter.outcome, isDone ? 10 : undefined)
    return isDone
  }
  assert.deepEqual(
    [6, 7, 8].map((index) => [1n, 2n, 3n, 4n].map((leaseId) => passes(leaseId, index))),
    [
      [true, true, true, false],
      [true, false, true, false],
      [true, false, false, false],
    ],
  )
  world.appliedIndex = 8
  world.ahead.splice(0)
  assert.ok(passes(2n, 8))
})

void test('a batch renews all leases except those that need individual handling', async () => {
  const { world, leases } = open()
  for (const leaseId of [2n, 3n, 4n]) world.lessor.grant(leaseId, 20n)
  await world.clock.advance(10_000)
  world.lessor.checkpoint({ id: 3n, remainingSeconds: 5 })
  const renewed = leases.renewMany([1n, 2n, 3n, 9n, 4n], 0)
  world.confirm()
  assert.deepEqual(await renewed, [UNDECIDED, 20, UNDECIDED, 0, 20])
  assert.equal(world.metrics.lease.renewed, 2)
})

void test('many renewals wait for no large entry', async () => {
  const { world, leases } = open()
  world.lessor.grant(2n, 20n)
  const request = { header: { ID: 1n }, leaseRevoke: { ID: 2n } }
  const data = etcdserverpb.InternalRaftRequest.encode(request)
  world.ahead.push({ type: EntryType.EntryNormal, term: 1, index: 6, data })
  const renewed = leases.renewMany([1n, 2n, 9n], 0)
  assert.ok(world.reads[0]!.readyBefore!(6))
  assert.deepEqual(await renewed, [10, UNDECIDED, UNDECIDED])
})

void test('only a confirmed leader renews many leases', async () => {
  const { world, leases } = open()
  const unconfirmed = leases.renewMany([1n], 0)
  world.reads.pop()!.failed(new ApiError('timeout'))
  await assert.rejects(unconfirmed, new ApiError('timeout'))
  const late = leases.renewMany([1n], 0)
  world.depose()
  world.confirm()
  assert.deepEqual(await late, [UNDECIDED])
  await assert.rejects(leases.renewMany([1n], 0), new ApiError('notPrimaryLessor'))
})

void test('an unknown lease gets no time', () => {
  const { world, renew } = open()
  const waiter = renew(9n)
  world.confirm()
  assert.equal(waiter.outcome, 0)
  assert.equal(world.metrics.lease.renewed, 0)
})

void test('a follower renews nothing', () => {
  const { world, renew } = open()
  world.depose()
  assert.equal(renew().outcome, NOT_PRIMARY)
})

for (const { name, happen } of [
  { name: 'was deposed', happen: (world: LeaseWorld) => world.depose() },
  {
    name: 'is re-elected in a later term',
    happen: (world: LeaseWorld) => {
      world.term = 3
      world.lessor.promote(0)
    },
  },
  { name: 'has not applied its term yet', happen: (world: LeaseWorld) => world.lessor.demote() },
]) {
  void test(`a leader that ${name} during the round renews nothing`, () => {
    const { world, renew } = open()
    const waiter = renew()
    happen(world)
    world.confirm()
    assert.equal(waiter.outcome, NOT_PRIMARY)
  })
}

void test('an expired lease gets TTL 0, but only after it is revoked', async () => {
  const { world, renew } = open()
  await world.clock.advance(10_000)
  const waiter = renew()
  world.confirm()
  assert.equal(waiter.outcome, undefined)
  world.lessor.revoke(1n)
  assert.equal(waiter.outcome, 0)
})

void test('a renewal does not wait beyond its deadline for a revocation that never comes', async () => {
  const { world, leases } = open()
  await world.clock.advance(10_000)
  const waiter = new TestWaiter(world.deadlineMs())
  leases.renew(1n, waiter)
  world.confirm()
  await world.clock.advance(REQUEST_TIMEOUT_MS)
  assert.equal(waiter.outcome, 'etcdserver: request timed out')
  world.lessor.revoke(1n)
  assert.equal(waiter.outcome, 'etcdserver: request timed out')
})

void test('a deposed leader cannot confirm that an expired lease was revoked', async () => {
  const { world, renew } = open()
  await world.clock.advance(10_000)
  const waiter = renew()
  world.confirm()
  world.depose()
  assert.equal(waiter.outcome, NOT_PRIMARY)
})

void test('before a lease is renewed its checkpoint is forgotten by all', async () => {
  const { world, renew } = open()
  world.lessor.checkpoint({ id: 1n, remainingSeconds: 3 })
  const waiter = renew()
  world.confirm()
  assert.equal(waiter.outcome, undefined)
  await settled()
  assert.deepEqual(world.cleared, [1n])
  assert.equal(waiter.outcome, 10)
})

void test('a lease is not renewed if its checkpoint cannot be cleared', async () => {
  const { world, renew } = open()
  world.lessor.checkpoint({ id: 1n, remainingSeconds: 3 })
  world.clearing = () => Promise.reject(new ApiError('leaderChanged'))
  const waiter = renew()
  world.confirm()
  await settled()
  assert.equal(waiter.outcome, 'etcdserver: leader changed')
  assert.equal(world.lessor.remainingMs(world.lessor.find(1n)!), 10_000)
})

void test('the leader reports the remaining TTL in whole seconds, and the attached keys', async () => {
  const { world, leases } = open()
  world.lessor.attach(1n, Buffer.from('b'))
  world.lessor.attach(1n, Buffer.from('a'))
  await world.clock.advance(1001)
  const withKeys = leases.timeToLive({ ID: 1n, keys: true }, Infinity)
  const without = leases.timeToLive({ ID: 1n, keys: false }, Infinity)
  const unknown = leases.timeToLive({ ID: 9n, keys: true }, Infinity)
  world.confirm()
  const life = { ID: 1n, TTL: 8n, grantedTTL: 10n, revision: 7 }
  assert.deepEqual(await withKeys, { ...life, keys: ['a', 'b'] })
  assert.deepEqual(await without, { ...life, keys: [] })
  assert.equal(await unknown, undefined)
})

void test('a lease that is about to be revoked has no time left, never less', async () => {
  const { world, leases } = open()
  await world.clock.advance(15_000)
  const life = leases.timeToLive({ ID: 1n, keys: false }, Infinity)
  world.confirm()
  assert.equal((await life)?.TTL, 0n)
})

void test('a deposed leader does not serve TimeToLive', async () => {
  const { world, leases } = open()
  const life = leases.timeToLive({ ID: 1n, keys: false }, Infinity)
  world.depose()
  world.confirm()
  await assert.rejects(life, { message: NOT_PRIMARY })
  await assert.rejects(leases.timeToLive({ ID: 1n, keys: false }, Infinity), { message: NOT_PRIMARY })
})

void test("a deposed leader does not read the new leader's entries, which its log may lack", async () => {
  const { world, leases, renew } = open()
  const waiter = renew()
  const many = leases.renewMany([1n], 0)
  const leaseRevoke = { ID: 1n }
  const data = etcdserverpb.InternalRaftRequest.encode({ header: { ID: 1n }, leaseRevoke })
  world.ahead.push({ type: EntryType.EntryNormal, term: 1, index: 6, data })
  world.term++
  for (const read of world.reads) assert.equal(read.readyBefore!(1000), true)
  assert.equal(waiter.outcome, NOT_PRIMARY)
  assert.deepEqual(await many, [UNDECIDED])
})
