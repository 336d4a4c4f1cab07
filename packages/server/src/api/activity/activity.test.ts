import assert from 'node:assert/strict'
import type { Socket } from 'node:net'
import { test } from 'node:test'
import { type CallContext, MetadataList } from '@etcd-ts/grpc'
import { SimClock } from '@etcd-ts/testkit'
import { authParts } from '../../state-machine/auth/testing/auth-parts.ts'
import { Activity } from './activity.ts'
import { Sampler } from './sampler.ts'

function newActivity(): Activity {
  return new Activity({ ...authParts(), clock: new SimClock(), config: { warningApplyDurationMs: 100 } })
}

function callFrom(remoteAddress: string): CallContext {
  const socket = { remoteAddress, remotePort: 7 } as Socket
  return { path: '/etcdserverpb.KV/Put', metadata: MetadataList.empty, socket } as unknown as CallContext
}

function prefixesOf(activity: Activity): Map<string, number> {
  return new Map(
    activity.prefixes().map((row) => [Buffer.from(row.prefix).toString(), row.requestsLastMinute]),
  )
}

function assertNear(actual: number | undefined, expected: number): void {
  assert.ok(Math.abs(actual! - expected) <= 0.15 * expected, `${actual} is far from ${expected}`)
}

void test('the sample stays small however many requests there are', () => {
  const sampler = new Sampler()
  for (const samplesMax of [1000, 200]) {
    let samples = 0
    let weights = 0
    for (let i = 0; i < 1_000_000; i++) {
      const weight = sampler.next()
      if (weight > 0) samples++
      weights += weight
    }
    assert.ok(samples < samplesMax, `${samples} samples`)
    assertNear(weights, 1_000_000)
    sampler.nextSecond()
  }
})

void test('a quiet second after a burst is counted', () => {
  const sampler = new Sampler()
  let weights = 0
  for (let round = 0; round < 10; round++) {
    for (let i = 0; i < 20_000; i++) sampler.next()
    sampler.nextSecond()
    for (let i = 0; i < 50; i++) weights += sampler.next()
    sampler.nextSecond()
  }
  assertNear(weights, 500)
})

void test('a busy client and a hot prefix stand out among countless others', () => {
  const activity = newActivity()
  for (let i = 0; i < 100_000; i++) {
    const isBusy = i % 2 === 0
    activity.countRequest(callFrom(isBusy ? '::ffff:10.0.0.1' : `fd00::${i}`))
    activity.countKey(Buffer.from(isBusy ? `/users/${i}/profile` : `/${i}/x`), isBusy)
    if (i % 10_000 === 9999) activity.nextSecond()
  }
  const clients = activity.clients()
  assert.deepEqual([clients.length, clients[0]?.client?.address, clients[0]?.method], [64, '10.0.0.1', 'Put'])
  assertNear(clients[0]?.requests, 50_000)
  const prefixes = prefixesOf(activity)
  assert.deepEqual([...prefixes.keys()].sort(), ['', '/users/'])
  assertNear(prefixes.get('/users/'), 50_000)
  assertNear(
    [...prefixes.values()].reduce((sum, count) => sum + count),
    100_000,
  )
})

for (const [name, keyOf, prefix] of [
  ['keys count for their directory', (i) => `/a/b/${i}`, '/a/b/'],
  ['colons separate levels where there is no slash', (i) => `user:${i}:name`, 'user:'],
  ['a colon after a slash is no level', (i) => `/web/host:${i}`, '/web/'],
  ['numbered keys count for their first word', (i) => `job-${i}`, 'job'],
  ['one key without levels is its own prefix', () => '/leader', '/leader'],
  ['a prefix has at most six levels', () => 'a/'.repeat(50), 'a/'.repeat(6)],
  ['a long key is truncated', () => 'k'.repeat(10_000), 'k'.repeat(128)],
] satisfies [string, (i: number) => string, string][]) {
  void test(name, () => {
    const activity = newActivity()
    for (let i = 0; i < 60; i++) activity.countKey(Buffer.from(keyOf(i)), false)
    assert.deepEqual([...prefixesOf(activity)], [[prefix, 60]])
  })
}

void test('a burst leaves the rates after ten seconds, and the tables after a minute', () => {
  const activity = newActivity()
  activity.countRequest(callFrom('10.0.0.1'))
  activity.countKey(Buffer.from('k'), true)
  const after = (seconds: number): number[][] => {
    for (let i = 0; i < seconds; i++) activity.nextSecond()
    return [
      ...activity.clients().map((row) => [row.requests, row.requestsLastMinute]),
      ...activity.prefixes().map((row) => [row.writes, row.requestsLastMinute]),
    ]
  }
  assert.equal([after(10), after(1), after(49), after(1)].join(' | '), '1,1,1,1 | 0,1,0,1 | 0,1,0,1 | ')
})

void test('of a flood of slow requests, a few and the outliers are kept, with their own copy of the key', () => {
  const { slow } = newActivity()
  const key = Buffer.alloc(1000, 'k')
  for (const tookMs of [...Array<number>(1000).fill(200), 900])
    if (tookMs > slow.thresholdMs) slow.add(callFrom('10.0.0.1'), { key }, tookMs)
  key.fill(0)
  assert.deepEqual(
    slow.list().map((row) => [row.tookMs, Buffer.from(row.key).toString()]),
    [200, 200, 200, 900].map((tookMs) => [tookMs, 'k'.repeat(128)]),
  )
  slow.nextSecond()
  assert.equal(slow.thresholdMs, 100)
  for (let i = 0; i < 100; i++) slow.add(callFrom('10.0.0.1'), { key }, 200)
  assert.equal(slow.list().length, 20)
})

void test('the holder of a lease is forgotten unless it keeps renewing', () => {
  const { leaseHolders } = newActivity()
  const client = { address: '10.0.0.1', port: 7, user: '' }
  for (let id = 1n; id <= 25_000n; id++) {
    leaseHolders.set(id, client)
    if (id % 5000n === 0n) leaseHolders.set(2n, client)
  }
  assert.deepEqual(
    leaseHolders.list([1n, 2n, 25_000n]).map(({ ID }) => ID),
    [2n, 25_000n],
  )
})
