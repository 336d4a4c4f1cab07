import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import { connect } from 'node:http2'
import { test } from 'node:test'
import { EtcdError } from '@etcd-ts/client'
import { freeAfter } from '@etcd-ts/testkit'
import { startCluster } from '../../index.ts'
import type { EmbeddedClusterMember } from './cluster-member.ts'

void test('a cluster survives a killed member, which catches up after a restart', async (t) => {
  const cluster = await startCluster()
  freeAfter(t, () => cluster.close())
  const etcd = cluster.client()
  await etcd.put('color', 'blue')
  const [killed] = cluster.members
  const { endpoints } = killed!
  await killed!.kill()
  assert.ok(!killed!.isRunning)
  assert.throws(() => killed!.client(), /m0 is not running/)
  await etcd.put('color', 'green')
  await killed!.start()
  assert.deepEqual(killed!.endpoints, endpoints)
  assert.equal((await killed!.client().get('color')).value, 'green')
})

void test('a member sends nothing to its clients once kill has been called', async (t) => {
  const cluster = await startCluster({ members: 1 })
  freeAfter(t, () => cluster.close())
  const member = cluster.members[0]!
  const session = connect(member.endpoints[0]!).on('error', () => undefined)
  const closed = new Promise((resolve) => session.on('close', resolve))
  await once(session, 'remoteSettings')
  const received: string[] = []
  session.on('goaway', () => received.push('GOAWAY'))
  const killed = member.kill()
  const request = session.request({ ':path': '/version' }).on('error', () => undefined)
  request.on('response', () => received.push('a response')).resume()
  await Promise.all([killed, closed])
  assert.deepEqual(received, [])
})

void test('a member that is behind the in-memory log catches up from a snapshot', async (t) => {
  const log = new EventEmitter()
  const hear = (message: string): void => void log.emit(message)
  const logger = { debug: hear, info: hear, warn: hear, error: hear }
  const cluster = await startCluster({ snapshotCatchupEntries: 5, logger })
  freeAfter(t, () => cluster.close())
  const killed = cluster.members.find((member) => member !== cluster.leader)!
  await killed.kill()
  const etcd = cluster.client()
  const value = 'blue'.repeat(256 * 1024)
  for (let i = 0; i < 24; i++) await etcd.put(`color/${i}`, value)
  for (const member of cluster.members as readonly EmbeddedClusterMember[]) {
    if (member !== killed) assert.ok(member.activeParts!.log.firstIndex > 5, `${member.name} keeps all of it`)
  }
  await Promise.all([once(log, 'applied snapshot', { signal: AbortSignal.timeout(60_000) }), killed.start()])
  for (const i of [0, 23]) assert.equal((await killed.client().get(`color/${i}`)).value, value)
})

void test('a partitioned member responds again after heal', async (t) => {
  const cluster = await startCluster({ members: 3 })
  freeAfter(t, () => cluster.close())
  const [alone, other] = cluster.members.map((member) => member.client())
  cluster.partition([0], [1, 2])
  await other!.put('color', 'blue')
  await assert.rejects(alone!.get('color', { timeoutMs: 500 }), EtcdError)
  cluster.heal()
  assert.equal((await alone!.get('color')).value, 'blue')
})

void test('a paused leader does not respond, is replaced, and catches up after resume', async (t) => {
  const cluster = await startCluster()
  freeAfter(t, () => cluster.close())
  const clients = cluster.members.map((member) => member.client())
  const states = await Promise.all(clients.map((client) => client.maintenance.status()))
  const place = states.findIndex(({ memberId, leaderId }) => memberId === leaderId)
  const [paused, other] = [clients[place]!, clients[(place + 1) % 3]!]
  await paused.put('color', 'blue')
  cluster.members[place]!.pause()
  // Not even a serializable read gets a response.
  await assert.rejects(paused.get('color', { serializable: true, timeoutMs: 200 }), EtcdError)
  // A read waits for the next leader. A write might go to the paused one, and is never sent twice.
  assert.equal((await other.get('color')).value, 'blue')
  await other.put('color', 'green')
  cluster.members[place]!.resume()
  assert.equal((await paused.get('color')).value, 'green')
})

void test('a paused member can be killed and started again', async (t) => {
  const cluster = await startCluster()
  freeAfter(t, () => cluster.close())
  const [member] = cluster.members
  member!.pause()
  await member!.kill()
  await member!.start()
  await member!.client().put('color', 'blue')
})

void test('a lease expires while no member responds', async (t) => {
  const cluster = await startCluster({ members: 1 })
  freeAfter(t, () => cluster.close())
  const etcd = cluster.client()
  const lease = await etcd.lease(1)
  const { revision } = await etcd.put('online', 'yes', { lease })
  cluster.members[0]!.pause()
  await once(lease.signal, 'abort')
  cluster.members[0]!.resume()
  const { value: deletion } = await etcd.watch('online', { from: revision + 1 }).next()
  assert.deepEqual(
    deletion?.events.map(({ type }) => type),
    ['delete'],
  )
})

void test('an invalid cluster option is rejected by name', async () => {
  await assert.rejects(startCluster({ electionTimeout: 1 }), /^ConfigError: electionTimeout\[1ms\]/)
  await assert.rejects(startCluster({ members: 0 }), RangeError)
})
