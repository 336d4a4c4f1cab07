import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError, type ErrorReason, etcdserverpb } from '@etcd-ts/api'
import { EntryType } from '@etcd-ts/raft'
import { silentLogger } from '../../common/log/index.ts'
import type { ProposedRequest, Proposer } from '../../consensus/raft/proposer.ts'
import { Tasks } from '../../consensus/raft/tasks.ts'
import { LeaseExpiry } from './lease-expiry.ts'
import { LeaseWorld, REQUEST_TIMEOUT_MS } from './testing/lease-world.ts'

interface Proposed {
  readonly term: number
  readonly request: ProposedRequest
  readonly applied: () => void
  refused(reason: ErrorReason): void
}

/** A leader whose proposals the test completes. */
class Leader extends LeaseWorld {
  readonly proposed: Proposed[] = []
  hasEtcdPeer = false
  readonly warnings: string[] = []
  readonly expiry: LeaseExpiry

  constructor(leases: Readonly<Record<number, number>>, checkpointIntervalMs = 0) {
    super({ checkpointIntervalMs })
    for (const [id, ttl] of Object.entries(leases)) this.lessor.grant(BigInt(id), BigInt(ttl))
    const proposeAsLeader = (term: number, request: ProposedRequest): Promise<void> =>
      new Promise((resolve, reject) => {
        this.proposed.push({
          term,
          request,
          applied: resolve,
          refused: (reason) => reject(new ApiError(reason)),
        })
      })
    this.expiry = new LeaseExpiry({
      ...this.parts(),
      loop: this,
      cluster: { members: () => [{ id: 2n } as never] },
      peerReleases: { releaseOf: () => ({ isEtcdTs: !this.hasEtcdPeer }) as never },
      proposer: { proposeAsLeader: proposeAsLeader as Proposer['proposeAsLeader'] },
      logger: { ...silentLogger, warn: (text) => this.warnings.push(text) },
      tasks: new Tasks(this.clock, (error) => assert.fail(String(error))),
      electionTimeoutMs: 1000,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
    })
    this.expiry.start()
  }

  get ids(): (bigint | undefined)[] {
    return this.proposed.map(({ request }) => request.leaseRevoke?.ID)
  }

  /** Completes the pending proposals. */
  async apply(): Promise<void> {
    for (const { request, applied } of this.proposed.splice(0)) {
      if (request.leaseRevoke?.ID !== undefined) this.lessor.revoke(request.leaseRevoke.ID)
      applied()
    }
    await this.clock.advance(0)
  }
}

const many = (count: number, ttl: number): Record<number, number> =>
  Object.fromEntries(Array.from({ length: count }, (_, i) => [i + 1, ttl]))

void test('the leader revokes expired leases in its next round', async () => {
  const world = new Leader({ 1: 10, 2: 11 })
  await world.clock.advance(9999)
  assert.deepEqual(world.ids, [])
  await world.clock.advance(501)
  assert.deepEqual(world.ids, [1n])
  assert.deepEqual(
    world.proposed.map(({ term }) => term),
    [1],
  )
  await world.apply()
  assert.equal(world.metrics.server.leasesExpired, 1)
})

/** Appends a client's revocation to the log. */
function appendRevoke(world: Leader, ID: bigint): void {
  const data = etcdserverpb.InternalRaftRequest.encode({ header: { ID: 1n }, leaseRevoke: { ID } })
  world.ahead.push({ type: EntryType.EntryNormal, term: 1, index: world.lastIndex + 1, data })
}

void test('an expiry does not revoke a new lease with the same id', async () => {
  const world = new Leader(many(18, 10))
  appendRevoke(world, 1n)
  await world.clock.advance(10_000)
  assert.equal(world.ids.length, 16)
  assert.ok(!world.ids.includes(1n))
  // Apply the client's entries for that lease, and for one that is queued behind the 16 concurrent revocations.
  const replaced = [...Array(18).keys()].map((i) => BigInt(i + 1)).filter((id) => !world.ids.includes(id))
  for (const id of replaced) {
    world.lessor.revoke(id)
    world.lessor.grant(id, 60n)
  }
  world.appliedIndex += world.ahead.splice(0).length
  await world.apply()
  await world.clock.advance(10_000)
  assert.deepEqual(world.ids, [])
})

void test('rejected revocations postpone an expiry only until the first of them is applied', async () => {
  const world = new Leader({ 1: 10 })
  appendRevoke(world, 1n)
  await world.clock.advance(12_000)
  assert.deepEqual(world.ids, [])
  world.appliedIndex += world.ahead.splice(0).length
  appendRevoke(world, 1n)
  await world.clock.advance(500)
  assert.deepEqual(world.ids, [1n])
})

void test('a postponement of an earlier term does not count in the next one', async () => {
  const world = new Leader({ 1: 10 })
  appendRevoke(world, 1n)
  await world.clock.advance(12_000)
  world.expiry.leadershipLost()
  world.appliedIndex += world.ahead.splice(0).length
  world.expiry.termStarted(world.term)
  appendRevoke(world, 1n)
  await world.clock.advance(13_000)
  assert.deepEqual(world.ids, [])
  world.appliedIndex += world.ahead.splice(0).length
  await world.clock.advance(500)
  assert.deepEqual(world.ids, [1n])
})

void test('expiry catches up with 3,000 leases a second when a commit takes 30 ms', async () => {
  const world = new Leader({})
  let granted = 0
  for (let ms = 0; ms < 24_000; ms += 30) {
    for (let i = 0; i < 90; i++) world.lessor.grant(BigInt(++granted), 5n)
    await world.clock.advance(30)
    await world.apply()
  }
  const overdue = granted - 5 * 3000 - world.metrics.server.leasesExpired
  assert.ok(overdue < 2 * 3000, `${overdue} leases are overdue`)
})

void test('beside etcd, sixteen leases are being revoked at a time, five hundred in a round', async () => {
  const world = new Leader(many(600, 10))
  world.hasEtcdPeer = true
  await world.clock.advance(10_000)
  let revoked = 0
  while (world.proposed.length > 0) {
    assert.ok(world.proposed.length <= 16)
    revoked += world.proposed.length
    await world.apply()
  }
  assert.equal(revoked, 500)
  await world.clock.advance(500)
  assert.equal(world.proposed.length, 16)
})

void test('a failed revocation is retried after the request timeout', async () => {
  const world = new Leader({ 1: 10 })
  await world.clock.advance(10_000)
  world.proposed.pop()?.refused('timeout')
  await world.clock.advance(REQUEST_TIMEOUT_MS - 500)
  assert.deepEqual(world.ids, [])
  assert.deepEqual(world.warnings, ['failed to revoke lease'])
  await world.clock.advance(1000)
  assert.deepEqual(world.ids, [1n])
  world.proposed.pop()?.refused('leaseNotFound')
  await world.clock.advance(0)
  assert.equal(world.warnings.length, 1)
})

void test('a revocation that a failed transfer of leadership kept out of the log is proposed in the next round', async () => {
  const world = new Leader({ 1: 10 })
  await world.clock.advance(10_000)
  world.proposed.pop()?.refused('leaderChanged')
  await world.clock.advance(0)
  await world.clock.advance(500)
  assert.deepEqual(world.ids, [1n])
})

void test('a leader that was deposed revokes nothing', async () => {
  const world = new Leader({ 1: 10 })
  world.expiry.leadershipLost()
  await world.clock.advance(60_000)
  assert.deepEqual(world.ids, [])
})

void test('the lessor is promoted by an entry of the current term, not by older ones', async () => {
  const world = new Leader({ 1: 10 })
  world.depose()
  world.expiry.termStarted(world.term)
  assert.ok(!world.lessor.isPrimary)
  world.leader = 1n
  world.expiry.termStarted(world.term - 1)
  assert.ok(!world.lessor.isPrimary)
  world.expiry.termStarted(world.term)
  assert.equal(world.lessor.remainingMs(world.lessor.find(1n)!), 11_000)
})

void test('the leader checkpoints long leases, a thousand per entry', async () => {
  const world = new Leader(many(1500, 3000), 300_000)
  await world.clock.advance(300_000)
  const sizes: (number | undefined)[] = []
  while (world.proposed.length > 0) {
    const checkpoints = world.proposed[0]?.request.leaseCheckpoint?.checkpoints
    sizes.push(checkpoints?.length)
    if (sizes.length === 1) assert.deepEqual(checkpoints?.[0], { ID: 1n, remainingTTL: 2700n })
    await world.apply()
  }
  assert.deepEqual(sizes, [1000, 500])
})

void test('a lease with a pending revocation gets no checkpoint, which could hit a new lease with its id', async () => {
  const world = new Leader(many(2, 3000), 300_000)
  appendRevoke(world, 1n)
  await world.clock.advance(300_000)
  assert.deepEqual(
    world.proposed.map(({ request }) => request.leaseCheckpoint?.checkpoints),
    [[{ ID: 2n, remainingTTL: 2700n }]],
  )
})
