import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Clock, defaultClock, type Timer } from '../core/clock.ts'
import { Session } from '../core/concurrency/session.ts'
import type { Client } from '../core/client.ts'
import { StubStore } from '../testing/stub-store.ts'
import { EtcdError } from './errors.ts'
import { Etcd } from './etcd.ts'

/** The system clock, running ahead of its timers as it does after the process has stalled. */
class LateClock implements Clock {
  aheadMs = 0

  monotonicMs(): number {
    return defaultClock.monotonicMs() + this.aheadMs
  }

  setTimer(delayMs: number, run: () => void): Timer {
    return defaultClock.setTimer(delayMs, run)
  }
}

void test('the signal of a lease reports expiry before its timer fires', async (t) => {
  const store = new StubStore()
  store.renews = false
  const clock = new LateClock()
  const etcd = new Etcd(await store.connect(t, clock))
  const lease = await etcd.lease(100)
  let events = 0
  lease.signal.addEventListener('abort', () => events++)
  lease.signal.throwIfAborted()
  // One second of the TTL is reserved for the owner to stop.
  clock.aheadMs = 98_000
  assert.equal(lease.signal.aborted, false)
  clock.aheadMs = 99_000
  assert.throws(() => lease.signal.throwIfAborted(), { reason: 'lost' })
  assert.equal(events, 1)
  assert(lease.signal.reason instanceof EtcdError)
  await etcd.close()
})

for (const [name, open] of Object.entries({
  lease: async (client: Client) => {
    const { signal } = await new Etcd(client).lease(2)
    return !signal.aborted
  },
  session: async (client: Client) => (await Session.open(client, { ttlSeconds: 2n })).live,
})) {
  void test(`a ${name} is live although its grant has waited for longer than the TTL`, async (t) => {
    const clock = new LateClock()
    const isLive = open(await new StubStore().connect(t, clock))
    clock.aheadMs = 3_000
    assert.equal(await isLive, true)
  })
}

void test('revoking a lease takes effect immediately, also for other clients', async (t) => {
  const store = new StubStore()
  const etcd = new Etcd(await store.connect(t))
  const lease = await etcd.lease(2)
  const revoked = lease.revoke()
  assert.equal(lease.signal.aborted, true)
  await revoked
  assert.equal(store.revoke(lease.id), false)
  await lease.revoke()
  await etcd.close()
})
