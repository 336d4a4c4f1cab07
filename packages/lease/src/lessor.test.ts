import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError, type ErrorReason } from '@etcd-ts/api'
import type { Backend } from '@etcd-ts/backend'
import { runToCompletion } from '@etcd-ts/platform'
import { SeededRandom, SimBackendFile, SimClock, seeds, underSeed } from '@etcd-ts/testkit'
import { LEASE_TTL_MAX, Lessor, type LessorOptions, minTtlSeconds } from './lessor.ts'

const MIN_TTL = 2
const EXTEND_MS = 1000

class World {
  readonly clock = new SimClock()
  readonly backend: Backend
  readonly lessor: Lessor

  constructor(
    options: Partial<LessorOptions> = {},
    backend: Backend = new SimBackendFile().open({
      clock: new SimClock(),
      onWriteFailed: (error) => assert.fail(String(error)),
    }),
  ) {
    this.backend = backend
    this.lessor = new Lessor({
      backend,
      clock: this.clock,
      minTtlSeconds: MIN_TTL,
      persistsCheckpoints: () => false,
      ...options,
    })
  }

  /** A primary lessor with leases of the given TTLs, keyed by id. */
  static leading(ttls: Readonly<Record<number, number>>, options: Partial<LessorOptions> = {}): World {
    const world = new World(options)
    world.lessor.promote(0)
    for (const [id, ttl] of Object.entries(ttls)) world.lessor.grant(BigInt(id), BigInt(ttl))
    return world
  }

  /** Ids of the leases that are due for revocation. */
  expired(countMax = 1000, retryMs = 7000): bigint[] {
    return this.lessor.takeExpired({ countMax, retryMs }).map(({ id }) => id)
  }

  keys(leaseId: bigint): string[] {
    return this.lessor.keysOf(leaseId).map((key) => Buffer.from(key).toString('latin1'))
  }

  readonly rows = (): string[] =>
    this.backend
      .range('lease')
      .map(([key, value]) => `${Buffer.from(key).toString('hex')} ${Buffer.from(value).toString('hex')}`)
}

const sorted = (ids: readonly bigint[]): bigint[] => ids.toSorted((a, b) => Number(a - b))
const bytes = (text: string): Uint8Array => Buffer.from(text, 'latin1')

function refuses(reason: ErrorReason, run: () => unknown): void {
  assert.throws(run, (error) => error instanceof ApiError && error.reason === reason)
}

void test('a grant is a row in the form of etcd, and is there after a restart', () => {
  const { lessor, rows, backend } = new World()
  assert.equal(lessor.grant(0x2362a20655c01808n, 60n).ttl, 60)
  lessor.grant(-1n, 300n)
  assert.deepEqual(rows(), [
    '2362a20655c01808 0888b080aee5c0a8b123103c',
    'ffffffffffffffff 08ffffffffffffffffff0110ac02',
  ])
  const again = new World({}, backend).lessor
  assert.deepEqual([again.find(0x2362a20655c01808n)?.ttl, again.find(-1n)?.ttl, again.size], [60, 300, 2])
})

void test('a rejected grant has no effect', () => {
  const { lessor, rows } = new World()
  refuses('leaseNotFound', () => lessor.grant(0n, 10n))
  refuses('leaseTtlTooLarge', () => lessor.grant(1n, BigInt(LEASE_TTL_MAX) + 1n))
  assert.deepEqual(rows(), [])
  lessor.grant(1n, BigInt(LEASE_TTL_MAX))
  refuses('leaseExist', () => lessor.grant(1n, 10n))
  assert.equal(rows().length, 1)
})

for (const { asked, ttl } of [
  { asked: 1n, ttl: 2 },
  { asked: 0n, ttl: 2 },
  { asked: -5n, ttl: 2 },
  { asked: 3n, ttl: 3 },
]) {
  void test(`a requested TTL of ${asked} s becomes ${ttl} s`, () => {
    assert.equal(new World().lessor.grant(1n, asked).ttl, ttl)
  })
}

for (const { ticks, tickMs, seconds } of [
  { ticks: 10, tickMs: 100, seconds: 2 },
  { ticks: 5, tickMs: 100, seconds: 1 },
  { ticks: 7, tickMs: 100, seconds: 1 },
  { ticks: 50, tickMs: 100, seconds: 8 },
  { ticks: 50, tickMs: 1000, seconds: 75 },
]) {
  void test(`with elections of ${ticks} ticks of ${tickMs} ms no lease is shorter than ${seconds} s`, () => {
    assert.equal(minTtlSeconds(ticks, tickMs), seconds)
  })
}

void test('a longer election timeout raises the TTL of loaded leases', () => {
  const { lessor, backend } = new World()
  lessor.grant(1n, 2n)
  assert.equal(new World({ minTtlSeconds: 8 }, backend).lessor.find(1n)?.ttl, 8)
})

void test('keys hang on leases, each once, and come in the order of their bytes', () => {
  const world = new World()
  const { lessor } = world
  lessor.grant(1n, 10n)
  assert.deepEqual(world.keys(1n), [])
  for (const key of ['b', 'b', '\xff', 'a\0', '\x80', 'a', 'B', '']) lessor.attach(1n, bytes(key))
  assert.deepEqual(world.keys(1n), ['', 'B', 'a', 'a\0', 'b', '\x80', '\xff'])
  for (const key of ['a', 'a', '\xff', 'none']) lessor.detach(1n, bytes(key))
  assert.deepEqual(world.keys(1n), ['', 'B', 'a\0', 'b', '\x80'])
  lessor.detach(7n, bytes('a'))
})

void test('a range of keys is detached in one call', () => {
  const world = new World()
  const { lessor } = world
  for (const id of [1n, 2n]) lessor.grant(id, 10n)
  for (const key of ['a', 'b', 'b\xff', 'c', '\xff']) lessor.attach(1n, bytes(key))
  lessor.attach(2n, bytes('c'))
  for (const id of [1n, 2n, 7n]) lessor.detachRange(id, bytes('b'), bytes('c'))
  assert.deepEqual([world.keys(1n), world.keys(2n)], [['a', 'c', '\xff'], ['c']])
  for (const id of [1n, 2n]) lessor.detachRange(id, bytes('c'), bytes('\0'))
  assert.deepEqual([world.keys(1n), world.keys(2n)], [['a'], []])
})

void test('a list of very many keys has those of its first step', () => {
  const { lessor } = new World()
  lessor.grant(1n, 10n)
  const names = Array.from({ length: 1000 }, (_, i) => String(1000 + i))
  for (const name of names.toReversed()) lessor.attach(1n, bytes(name))
  const steps = lessor.keyNamesInSteps(1n)
  assert.equal(steps.next().done, false)
  lessor.attach(1n, bytes('1500a'))
  lessor.detachRange(1n, bytes('1700'), bytes('1900'))
  assert.deepEqual(runToCompletion(steps), names)
})

void test('one key comes and goes', () => {
  const world = new World()
  const { lessor } = world
  lessor.grant(1n, 10n)
  lessor.attach(1n, bytes('a'))
  lessor.detach(1n, bytes('b'))
  assert.deepEqual(world.keys(1n), ['a'])
  lessor.detach(1n, bytes('a'))
  assert.deepEqual(world.keys(1n), [])
})

void test('revoking a lease deletes its row', () => {
  const { lessor, rows } = new World()
  lessor.grant(1n, 10n)
  lessor.revoke(1n)
  assert.deepEqual(rows(), [])
  assert.ok(!lessor.has(1n))
  refuses('leaseNotFound', () => lessor.revoke(1n))
  refuses('leaseNotFound', () => lessor.keysOf(1n))
})

void test('only the primary tracks expiry', async () => {
  const world = new World()
  const { lessor, clock } = world
  const lease = lessor.grant(1n, 10n)
  await clock.advance(60_000)
  assert.deepEqual(world.expired(), [])
  assert.equal(lessor.renew(1n), 'demoted')
  assert.equal(lessor.remainingMs(lease), Infinity)
  lessor.promote(EXTEND_MS)
  assert.equal(lessor.remainingMs(lease), 11_000)
  await clock.advance(11_000)
  assert.deepEqual(world.expired(), [1n])
  lessor.demote()
  assert.deepEqual(world.expired(), [])
  lessor.promote(EXTEND_MS)
  assert.equal(lessor.remainingMs(lease), 11_000)
})

void test('wall time means nothing', async () => {
  const { clock, lessor } = World.leading({ 1: 10 })
  clock.stepWall(3_600_000)
  await clock.advance(9_999)
  assert.equal(lessor.takeExpired({ countMax: 1, retryMs: 0 }).length, 0)
  clock.stepWall(-7_200_000)
  await clock.advance(1)
  assert.equal(lessor.takeExpired({ countMax: 1, retryMs: 0 }).length, 1)
})

void test('expired leases are returned in order, in bounded batches, and again if they are not revoked', async () => {
  const world = World.leading({ 1: 4, 2: 3, 3: 5, 4: 10 })
  await world.clock.advance(5000)
  assert.deepEqual(world.expired(2), [2n, 1n])
  assert.deepEqual(world.expired(2), [3n])
  assert.deepEqual(world.expired(), [])
  world.lessor.revoke(2n)
  await world.clock.advance(7000)
  assert.deepEqual(sorted(world.expired()), [1n, 3n, 4n])
})

void test('a renewal restarts the full TTL', async () => {
  const world = World.leading({ 1: 10, 2: 10 })
  await world.clock.advance(9000)
  assert.equal(world.lessor.renew(1n), world.lessor.find(1n))
  await world.clock.advance(1000)
  assert.deepEqual(world.expired(), [2n])
  await world.clock.advance(8999)
  assert.deepEqual(world.expired(), [2n])
  await world.clock.advance(1)
  assert.deepEqual(world.expired(), [1n])
})

void test('an expired lease is not renewed, and its waiter is notified of the revocation', async () => {
  const world = World.leading({ 1: 10 })
  const { lessor } = world
  await world.clock.advance(10_000)
  assert.equal(lessor.renew(1n), 'ending')
  assert.equal(lessor.renew(2n), 'unknown')
  const told: string[] = []
  lessor.whenEnded(1n, () => told.push(`first: ${lessor.has(1n)}`))
  lessor.whenEnded(1n, () => told.push('second'))
  lessor.revoke(1n)
  assert.deepEqual(told, ['first: false', 'second'])
  assert.equal(lessor.renew(1n), 'unknown')
})

void test('demotion wakes the waiters of a lease', async () => {
  const world = World.leading({ 1: 10 })
  await world.clock.advance(10_000)
  let told = 0
  world.lessor.whenEnded(1n, () => told++)
  world.lessor.demote()
  assert.equal(told, 1)
  assert.ok(world.lessor.has(1n))
})

void test('the maximum TTL does not expire immediately', async () => {
  const world = World.leading({ 1: LEASE_TTL_MAX })
  await world.clock.advance(86_400_000)
  assert.deepEqual(world.expired(), [])
  assert.equal(world.lessor.remainingMs(world.lessor.find(1n)!), LEASE_TTL_MAX * 1000 - 86_400_000)
})

void test('the primary lists leases by remaining TTL', async () => {
  const world = World.leading({ 1: 30, 2: 10, 3: 20 })
  const listed = (): bigint[] => world.lessor.list().map(({ id }) => id)
  assert.deepEqual(listed(), [2n, 3n, 1n])
  await world.clock.advance(5000)
  world.lessor.renew(2n)
  world.lessor.renew(3n)
  assert.deepEqual(listed(), [2n, 3n, 1n])
  world.lessor.demote()
  assert.deepEqual(sorted(listed()), [1n, 2n, 3n])
})

void test('promotion spreads out the expiry of thousands of leases', () => {
  const world = new World()
  for (let id = 1n; id <= 4000n; id++) world.lessor.grant(id, id <= 3000n ? 10n : 12n)
  world.lessor.promote(EXTEND_MS)
  const bySecond = new Map<number, number>()
  for (const lease of world.lessor.list()) {
    assert.ok(lease.expiryMs >= lease.ttl * 1000 + EXTEND_MS, 'nothing ends earlier than it would')
    const second = Math.floor(lease.expiryMs / 1000)
    bySecond.set(second, (bySecond.get(second) ?? 0) + 1)
  }
  assert.deepEqual(
    [...bySecond.values()].toSorted((a, b) => a - b),
    [250, 750, 750, 750, 750, 750],
  )
  assert.equal(Math.max(...bySecond.keys()), 16)
})

void test('a new primary renews, lists and revokes leases before promotion completes', async () => {
  const { lessor, clock } = new World({ rowsPerStep: 1 })
  for (let id = 1n; id <= 5n; id++) lessor.grant(id, 10n)
  const steps = lessor.promoteInSteps(EXTEND_MS)
  steps.next()
  assert.ok(lessor.isPrimary)
  await clock.advance(500)
  assert.equal(lessor.renew(4n), lessor.find(4n))
  assert.equal(lessor.remainingMs(lessor.find(5n)!), 10_500)
  lessor.revoke(2n)
  lessor.revoke(5n)
  lessor.grant(6n, 20n)
  runToCompletion(steps)
  const ends = [...lessor.list()].map(({ id, expiryMs }) => [id, expiryMs])
  assert.deepEqual(ends, [
    [4n, 10_500],
    [1n, 11_000],
    [3n, 11_000],
    [6n, 20_500],
  ])
})

void test('demotion aborts a promotion in progress', async () => {
  const world = new World({ rowsPerStep: 1 })
  const { lessor, clock } = world
  for (let id = 1n; id <= 5n; id++) lessor.grant(id, 10n)
  const steps = lessor.promoteInSteps(0)
  steps.next()
  lessor.demote()
  lessor.promote(EXTEND_MS)
  runToCompletion(steps)
  await clock.advance(10_999)
  assert.deepEqual(world.expired(), [])
  await clock.advance(1)
  assert.equal(world.expired().length, 5)
})

void test('fewer leases than can be revoked in a second are left alone', () => {
  const world = new World()
  for (let id = 1n; id <= 999n; id++) world.lessor.grant(id, 10n)
  world.lessor.promote(0)
  assert.ok(world.lessor.list().every(({ expiryMs }) => expiryMs === 10_000))
})

const INTERVAL_MS = 300_000
const checkpointing = { checkpointIntervalMs: INTERVAL_MS }

void test('long leases are checkpointed once per interval', async () => {
  const { clock, lessor } = World.leading({ 1: 600, 2: 300, 3: 3000, 4: 601 }, checkpointing)
  await clock.advance(INTERVAL_MS - 1)
  assert.deepEqual(lessor.takeCheckpoints(1000), [])
  lessor.renew(4n)
  await clock.advance(1)
  // Of the others, one expires within the next interval, one has too short a TTL, and one was just renewed.
  assert.deepEqual(lessor.takeCheckpoints(1000), [{ id: 3n, remainingSeconds: 2700 }])
  lessor.revoke(3n)
  await clock.advance(INTERVAL_MS)
  assert.deepEqual(lessor.takeCheckpoints(1000), [{ id: 4n, remainingSeconds: 301 }])
})

void test('checkpoints come in portions', async () => {
  const { clock, lessor } = World.leading({ 1: 3000, 2: 3000, 3: 3000 }, checkpointing)
  await clock.advance(INTERVAL_MS)
  assert.deepEqual(
    [2, 2, 2].map((countMax) => lessor.takeCheckpoints(countMax).length),
    [2, 1, 0],
  )
})

void test('without checkpoints there are none', async () => {
  const { clock, lessor } = World.leading({ 1: 3000 })
  await clock.advance(INTERVAL_MS)
  assert.deepEqual(lessor.takeCheckpoints(1000), [])
})

void test('a new leader goes by the checkpoint, and a renewal has to clear it first', () => {
  const world = new World()
  const { lessor } = world
  const lease = lessor.grant(1n, 3000n)
  lessor.checkpoint({ id: 1n, remainingSeconds: 100 })
  lessor.checkpoint({ id: 9n, remainingSeconds: 100 })
  lessor.promote(EXTEND_MS)
  assert.equal(lessor.remainingMs(lease), 101_000)
  assert.equal(lessor.renew(1n), 'checkpointed')
  lessor.checkpoint({ id: 1n, remainingSeconds: 0 })
  assert.equal(lessor.renew(1n), lease)
  assert.equal(lessor.remainingMs(lease), 3_000_000)
})

void test('a renewal clears a checkpoint that is still on its way', async () => {
  const { clock, lessor } = World.leading({ 1: 3000 }, checkpointing)
  await clock.advance(INTERVAL_MS)
  const [checkpoint] = lessor.takeCheckpoints(1000)
  assert.ok(checkpoint)
  assert.equal(lessor.renew(1n), 'checkpointed')
  lessor.checkpoint(checkpoint)
  assert.equal(lessor.renew(1n), 'checkpointed')
  lessor.checkpoint({ id: 1n, remainingSeconds: 0 })
  assert.equal(lessor.renew(1n), lessor.find(1n))
})

for (const persistsCheckpoints of [true, false]) {
  void test(`a checkpoint is ${persistsCheckpoints ? '' : 'not '}there after a restart`, () => {
    const { lessor, rows, backend } = new World({ persistsCheckpoints: () => persistsCheckpoints })
    lessor.grant(1n, 3000n)
    const before = rows()
    lessor.checkpoint({ id: 1n, remainingSeconds: 100 })
    assert.deepEqual(rows(), persistsCheckpoints ? ['0000000000000001 080110b8171864'] : before)
    const again = new World({ persistsCheckpoints: () => persistsCheckpoints }, backend).lessor
    assert.equal(again.find(1n)?.restartTtl, persistsCheckpoints ? 100 : 3000)
  })
}

void test('a member that does not persist checkpoints passes over those that it finds', () => {
  const { lessor, backend } = new World({ persistsCheckpoints: () => true })
  lessor.grant(1n, 3000n)
  lessor.checkpoint({ id: 1n, remainingSeconds: 100 })
  assert.equal(new World({}, backend).lessor.find(1n)?.restartTtl, 3000)
})

void test('a renewal clears a stored checkpoint even while checkpoints are not persisted', () => {
  const persisting = { persistsCheckpoints: () => true }
  const { lessor: before, backend } = new World(persisting)
  before.grant(1n, 3000n)
  before.checkpoint({ id: 1n, remainingSeconds: 100 })

  const { lessor } = new World({}, backend)
  lessor.promote(0)
  assert.equal(lessor.renew(1n), 'checkpointed')
  lessor.checkpoint({ id: 1n, remainingSeconds: 0 })
  assert.equal(lessor.renew(1n), lessor.find(1n))
  assert.equal(new World(persisting, backend).lessor.find(1n)?.restartTtl, 3000)
})

void test('reloading yields the new leases, without keys or timers', () => {
  const world = World.leading({ 1: 10, 2: 10 })
  const { lessor, backend } = world
  lessor.attach(1n, bytes('a'))
  new World({}, backend).lessor.grant(3n, 20n)
  new World({}, backend).lessor.revoke(2n)
  lessor.reload()
  assert.deepEqual([lessor.has(1n), lessor.has(2n), lessor.has(3n)], [true, false, true])
  assert.deepEqual(world.keys(1n), [])
  assert.ok(!lessor.isPrimary)
})

/** A naive reference model of the lessor. */
class Model {
  readonly leases = new Map<bigint, { ttl: number; expiryMs: number; remaining: number; keys: Set<string> }>()
  isPrimary = false
}

void test('the lessor matches the reference model, for each seed', async () => {
  for (const seed of seeds({ ci: 30, local: 30 })) await underSeed(seed, () => compareWithModel(seed))
})

async function compareWithModel(seed: number): Promise<void> {
  const random = new SeededRandom(seed)
  const world = new World({ rowsPerStep: random.pick([1, 3, 128]) })
  const { lessor, clock } = world
  const model = new Model()
  const nowMs = (): number => clock.monotonicMs()
  const context = (step: number): string => `seed ${seed}, step ${step}`
  for (let step = 0; step < 400; step++) {
    const id = BigInt(random.between(1, 12))
    const known = model.leases.get(id)
    const key = random.pick(['a', 'b', 'c', 'd', 'e'])
    switch (random.between(0, 8)) {
      case 0:
      case 1: {
        const ttl = random.between(1, 20)
        if (known !== undefined) {
          refuses('leaseExist', () => lessor.grant(id, BigInt(ttl)))
          break
        }
        lessor.grant(id, BigInt(ttl))
        const raised = Math.max(ttl, MIN_TTL)
        model.leases.set(id, {
          ttl: raised,
          expiryMs: nowMs() + raised * 1000,
          remaining: 0,
          keys: new Set(),
        })
        break
      }
      case 2:
        if (random.chance(0.5)) break
        if (known === undefined) refuses('leaseNotFound', () => lessor.revoke(id))
        else lessor.revoke(id)
        model.leases.delete(id)
        break
      case 3:
        lessor.attach(id, bytes(key))
        known?.keys.add(key)
        break
      case 4:
        lessor.detach(id, bytes(key))
        known?.keys.delete(key)
        break
      case 5: {
        const renewal = lessor.renew(id)
        if (!model.isPrimary) assert.equal(renewal, 'demoted', context(step))
        else if (known === undefined) assert.equal(renewal, 'unknown', context(step))
        else if (known.expiryMs <= nowMs()) assert.equal(renewal, 'ending', context(step))
        else if (known.remaining > 0) assert.equal(renewal, 'checkpointed', context(step))
        else {
          assert.equal(renewal, lessor.find(id), context(step))
          known.expiryMs = nowMs() + known.ttl * 1000
        }
        break
      }
      case 6:
        if (random.chance(0.7)) {
          await clock.advance(random.between(0, 3000))
        } else if (model.isPrimary && random.chance(0.5)) {
          lessor.demote()
          model.isPrimary = false
        } else {
          lessor.promote(EXTEND_MS)
          model.isPrimary = true
          for (const lease of model.leases.values()) {
            const life = lease.remaining > 0 ? lease.remaining : lease.ttl
            lease.expiryMs = nowMs() + EXTEND_MS + life * 1000
          }
        }
        break
      case 7: {
        const remaining = random.between(0, 5)
        lessor.checkpoint({ id, remainingSeconds: remaining })
        if (known !== undefined) known.remaining = remaining
        break
      }
      default: {
        await clock.advance(1)
        const expected = [...model.leases]
          .filter(([, lease]) => lease.expiryMs <= nowMs())
          .map(([each]) => each)
        const expired = world.expired(1000, 1)
        assert.deepEqual(sorted(expired), model.isPrimary ? sorted(expected) : [], context(step))
      }
    }
    if (known !== undefined && model.leases.has(id))
      assert.deepEqual(world.keys(id), [...known.keys].sort(), context(step))
    assert.equal(lessor.size, model.leases.size, context(step))
    assert.equal(world.rows().length, model.leases.size, context(step))
  }
}
