// @tier ci
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Etcd } from '@etcd-ts/client'
import { freeAfter } from '@etcd-ts/testkit'
import { startCluster } from '../../index.ts'

void test('leases expire and elections happen only when simulated time advances', async (t) => {
  const cluster = await startCluster({ time: 'simulated' })
  freeAfter(t, () => cluster.close())
  const etcd = cluster.client()
  const kept = await etcd.lease(10)
  await etcd.put('kept', '', { lease: kept })
  // This lease is not renewed.
  await etcd.put('left', '', { ttl: 60 })
  await cluster.advance(59_000)
  assert.ok(await etcd.exists('left'))
  await cluster.advance(3_000)
  assert.ok(!(await etcd.exists('left')))
  assert.ok(await etcd.exists('kept'))

  const { leader } = cluster
  await leader!.kill()
  assert.equal(cluster.leader, undefined)
  const reading = etcd.get('kept')
  await cluster.advance(3_000)
  assert.ok(cluster.leader !== undefined && cluster.leader !== leader)
  assert.equal((await reading).value, '')
  await leader!.start()
  assert.ok(!kept.signal.aborted)
})

void test('a client that the test creates can use the simulated clock', async (t) => {
  const cluster = await startCluster({ members: 1, time: 'simulated' })
  const { endpoints, clock } = cluster
  const etcd = new Etcd({ endpoints, clock })
  freeAfter(t, async () => {
    await etcd.close()
    await cluster.close()
  })
  const lease = await etcd.lease(5)
  await cluster.advance(60_000)
  assert.ok(!lease.signal.aborted)
})

void test('advance is rejected with real time', async (t) => {
  const cluster = await startCluster({ members: 1 })
  freeAfter(t, () => cluster.close())
  await assert.rejects(cluster.advance(1), /start the cluster with { time: 'simulated' }/)
})
