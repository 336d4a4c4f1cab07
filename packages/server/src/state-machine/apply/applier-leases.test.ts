import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { runToCompletion } from '@etcd-ts/platform'
import { World } from './testing/applier-world.ts'

const { ACTIVATE } = etcdserverpb.AlarmAction
const { NOSPACE } = etcdserverpb.AlarmType
const bytes = (text: string): Uint8Array => Buffer.from(text)

function put(world: World, key: string, lease = 0n): Promise<unknown> {
  return world.attempt({ put: { key: bytes(key), value: bytes('v'), lease } })
}

const grant = (world: World, ID: bigint, TTL = 10n): Promise<unknown> =>
  world.attempt({ leaseGrant: { ID, TTL } })
const revoke = (world: World, ID: bigint): Promise<unknown> => world.attempt({ leaseRevoke: { ID } })
const rows = (world: World): string[] =>
  world.backend.range('lease').map(([, value]) => Buffer.from(value).toString('hex'))

/** Every deletion in the store's history, with its revision. */
function deletions(world: World): string[] {
  const found: string[] = []
  const everything = { rowsMax: Infinity, changesMax: Infinity, bytesMax: Infinity }
  runToCompletion(
    world.store.readChanges(
      1,
      everything,
      () => true,
      (revision, changes) => {
        for (const { deleted, kv } of changes)
          if (deleted) found.push(`${revision} ${Buffer.from(kv.subarray(2, 2 + (kv[1] ?? 0))).toString()}`)
      },
    ),
  )
  return found
}

async function open(context: TestContext): Promise<World> {
  const world = await World.open(context)
  await grant(world, 1n)
  return world
}

void test('a grant makes no revision', async (context) => {
  const world = await open(context)
  assert.equal(world.store.revision, 1)
  assert.deepEqual(rows(world), ['0801100a'])
  assert.equal(world.metrics.lease.granted, 1)
})

void test('an invalid grant is rejected', async (context) => {
  const world = await open(context)
  assert.equal(await grant(world, 1n), 'leaseExist')
  assert.equal(await grant(world, 0n), 'leaseNotFound')
  assert.equal(await grant(world, 2n, 9_000_000_001n), 'leaseTtlTooLarge')
  assert.equal(world.lessor.size, 1)
})

for (const others of [0, 100])
  void test(`a revocation deletes its keys in their order, in one revision, and then the row, beside ${others} keys`, async (context) => {
    const world = await open(context)
    for (let i = 0; i < others; i++) await put(world, `aa${i}`)
    await grant(world, 2n)
    for (const key of ['b', 'a', 'c', 'ab']) await put(world, key, 1n)
    await put(world, 'other')
    await put(world, 'a', 2n)
    await world.attempt({ deleteRange: { key: bytes('c') } })
    const { revision } = world.store
    assert.equal(await revoke(world, 1n), undefined)
    assert.equal(world.store.revision, revision + 1)
    assert.deepEqual(deletions(world), [`${revision} c`, `${revision + 1} ab`, `${revision + 1} b`])
    assert.deepEqual(rows(world), ['0802100a'])
    assert.equal(world.metrics.lease.revoked, 1)
  })

void test('a revocation of a lease without keys makes no revision', async (context) => {
  const world = await open(context)
  assert.equal(await revoke(world, 1n), undefined)
  assert.equal(world.store.revision, 1)
  assert.equal(await revoke(world, 1n), 'leaseNotFound')
})

void test('a put is rejected if its lease was revoked before it', async (context) => {
  const world = await open(context)
  await revoke(world, 1n)
  assert.equal(await put(world, 'a', 1n), 'leaseNotFound')
  assert.equal(world.store.revision, 1)
})

void test('checkpoints set the remaining TTL of leases that exist', async (context) => {
  const world = await open(context)
  await world.attempt({
    leaseCheckpoint: {
      checkpoints: [
        { ID: 1n, remainingTTL: 4n },
        { ID: 9n, remainingTTL: 4n },
      ],
    },
  })
  assert.equal(world.lessor.find(1n)?.restartTtl, 4)
  assert.deepEqual(rows(world), ['0801100a'])
})

void test('entries that the backend holds already do nothing to leases', async (context) => {
  const world = await World.open(context)
  world.applier.consistentIndex = 100
  world.propose({ leaseGrant: { ID: 1n, TTL: 10n } })
  assert.equal(world.lessor.size, 0)
})

void test('a grant that outgrows the quota succeeds, and raises the alarm', async (context) => {
  const world = await open(context)
  world.sizeBytes = 1_000_000 - 64
  assert.equal(await grant(world, 2n), world.lessor.find(2n))
  assert.equal(world.lessor.size, 2)
  assert.deepEqual(world.notifications, ['out of space'])
  world.sizeBytes--
  await grant(world, 3n)
  assert.deepEqual(world.notifications, ['out of space'])
})

void test('under NOSPACE, leases can be revoked but not granted', async (context) => {
  const world = await open(context)
  await put(world, 'a', 1n)
  world.propose({ alarm: { action: ACTIVATE, memberID: 2n, alarm: NOSPACE } })
  assert.equal(await grant(world, 2n), 'noSpace')
  assert.equal(await revoke(world, 1n), undefined)
  assert.deepEqual(deletions(world), ['3 a'])
})
