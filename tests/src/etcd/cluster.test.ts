import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { EventEmitter, once } from 'node:events'
import { test } from 'node:test'
import { type CallTrace, Etcd, type EtcdError } from '@etcd-ts/client'
import { Code } from '@etcd-ts/grpc'
import { ClusterProcess, eventually, realServer, ServerProcess, skipWithout } from '@etcd-ts/testkit'
import { onServers } from './on-servers.ts'

onServers('members and maintenance', ({ connect, server, program }) => {
  void test('a member says how it is', async (t) => {
    const etcd = connect(t)
    const [member] = await etcd.members.list()
    const status = await etcd.maintenance.status()
    assert.deepEqual(
      [status.memberId, status.leaderId, member?.id, member?.clientUrls],
      [member?.id, member?.id, status.memberId, [server().clientUrl]],
    )
    assert(status.sizeBytes >= status.usedBytes && status.revision > 0)
    assert.deepEqual(await etcd.maintenance.alarms(), [])
    await etcd.maintenance.defragment()
  })

  void test('a lease says what is left of it, and which keys it has', async (t) => {
    const etcd = connect(t)
    const lease = await etcd.lease(60)
    await etcd.put(`/${t.name}`, '', { lease })
    const known = await etcd.timeToLive(lease)
    assert.deepEqual([known?.granted, known?.keys], [60, [`/${t.name}`]])
    await lease.revoke()
    assert.equal(await etcd.timeToLive(lease.id), undefined)
  })

  for (const role of ['leader', 'follower'])
    void test(`calls leave a ${role} that has just been cut off from the others`, async (t) => {
      const flags = ['--heartbeat-interval=50', '--election-timeout=2000']
      const cluster = await ClusterProcess.start(t, { program, flags, links: true })
      // A member's request timeout is 9 s. It waits that long for a write that it has forwarded to the silent leader,
      // but a lock does not.
      const timeoutMs = role === 'leader' ? 17_000 : 8_000
      const etcd = connect(t, { endpoints: cluster.endpoints, timeoutMs })
      for (let i = 0; i < 6; i++) await etcd.put('a', '1')
      cluster.isolate(role === 'leader' ? await cluster.leader() : (await cluster.followers())[0]!)
      // One call of each kind goes to each member, before any of them has noticed the cut.
      const keys = ['x', 'y', 'z']
      const [writes] = await Promise.all([
        Promise.allSettled(keys.map((key) => etcd.put(key, '1'))),
        ...keys.map((key) => etcd.get(key)),
        ...keys.map((key) => etcd.lock(`lock-${key}`, { timeoutMs: 8_000 })),
      ])
      for (const [index, write] of writes.entries()) {
        if (write.status === 'fulfilled') continue
        const { code, outcome } = write.reason as EtcdError
        assert.deepEqual([code, outcome], [Code.Unavailable, 'unknown'])
        assert.equal((await etcd.get(keys[index]!)).value, undefined, 'the write is not repeated')
      }
      for (let i = 0; i < 9; i++) {
        await etcd.put('a', String(i))
        assert.equal((await etcd.get('a')).value, String(i))
      }
    })

  void test('a lock does not wait for a request that was forwarded to the previous leader', async (t) => {
    // With this election timeout, only a transfer changes the leader, and a member's request timeout is 45 s. The lock
    // gives up sooner, so it succeeds only if the client sends its request again.
    const flags = ['--election-timeout=20000']
    const cluster = await ClusterProcess.start(t, { program, flags, links: true })
    const [follower, successor] = await cluster.followers()
    const etcd = connect(t, { endpoints: follower!.endpoint })
    await etcd.put('a', '1')
    cluster.block(follower!, await cluster.leader())
    // After 2.5 s, the client waits for a new leader with a read. Both timers run in this process, so load cannot reorder them.
    const reads = new EventEmitter()
    const onCall = (message: unknown): void => {
      const { path, key } = message as CallTrace
      if (path.endsWith('/Range') && Buffer.from(key ?? []).toString() === 'forwarded/') reads.emit('read')
    }
    subscribe('tracing:etcd-ts:call:start', onCall)
    t.after(() => unsubscribe('tracing:etcd-ts:call:start', onCall))
    const [lock] = await Promise.all([
      etcd.lock('forwarded', { timeoutMs: 40_000 }),
      once(reads, 'read', { signal: AbortSignal.timeout(4_000) }).then(() => cluster.moveLeader(successor!)),
    ])
    assert.equal(lock.signal.aborted, false)
  })

  void test('members come and go, and one hands over to another', async (t) => {
    const cluster = await ClusterProcess.start(t, { program })
    const etcd = connect(t, { endpoints: cluster.endpoints })
    const next = (await cluster.followers())[0]!
    await etcd.maintenance.moveLeader(next.id)
    assert.equal((await cluster.leader()).id, next.id)
    const added = await etcd.members.add('http://127.0.0.1:1', { learner: true })
    assert.deepEqual([added.isLearner, added.name], [true, ''])
    await etcd.members.update(added.id, ['http://127.0.0.1:2'])
    await eventually('the new address', 120_000, async () => {
      const members = await etcd.members.list()
      return members.some(({ peerUrls }) => peerUrls[0] === 'http://127.0.0.1:2') || undefined
    })
    await assert.rejects(etcd.members.promote(added.id), { reason: 'learnerNotReady' })
    await etcd.members.remove(added.id)
    await eventually('three members', 120_000, async () => {
      return (await etcd.members.list()).length === 3 || undefined
    })
  })
})

const real = realServer()
const skip = skipWithout(real, 'etcd') ?? false

void test('a snapshot is a database file and its checksum', { skip }, async (t) => {
  const server = await ServerProcess.start(t, { program: real! })
  const etcd = new Etcd(server.endpoint)
  t.after(() => etcd.close())
  await etcd.put('a', 'x'.repeat(1_000_000))
  const chunks: Uint8Array[] = []
  for await (const chunk of etcd.maintenance.snapshot()) chunks.push(chunk)
  const whole = Buffer.concat(chunks)
  const [database, checksum] = [whole.subarray(0, -32), whole.subarray(-32)]
  assert(database.length > 1_000_000)
  assert.deepEqual(createHash('sha256').update(database).digest(), checksum)
})
