import assert from 'node:assert/strict'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { describe, test, type TestContext } from 'node:test'
import { Code } from '@etcd-ts/grpc'
import { type CallReport, Client, Etcd, everything, json, prefix, Services, Topic } from '@etcd-ts/client'
import { ClientLink, eventually, ServerProcess } from '@etcd-ts/testkit'
import { onServers } from './on-servers.ts'

/** Listens to the requests of all clients until the test ends. */
function onCalls(t: TestContext, listen: (report: CallReport) => unknown): void {
  const onCall = (report: unknown): void => void listen(report as CallReport)
  subscribe('etcd-ts:call', onCall)
  t.after(() => unsubscribe('etcd-ts:call', onCall))
}

void test('a live map follows a cluster that goes back in time and reuses a revision', async (t) => {
  const [before, after] = await Promise.all([ServerProcess.start(t), ServerProcess.start(t)])
  const clientOf = (...endpoints: string[]): Etcd => {
    const etcd = new Etcd({ endpoints, timeoutMs: 60_000 })
    t.after(() => etcd.close())
    return etcd
  }
  const [lost, restored] = [clientOf(before.endpoint), clientOf(after.endpoint)]
  assert.equal((await lost.put('a', 'lost')).revision, (await restored.put('a', 'new')).revision)
  await lost.put('b', 'lost')
  const link = await ClientLink.start(t, after.clientPort)
  link.stall()
  const map = await clientOf(before.endpoint, link.endpoint).live()
  assert.equal(map.size, 2)
  await before.kill()
  link.heal()
  await eventually('the map to reload', 120_000, () => !map.has('b') && map.stale === undefined)
  assert.deepEqual([...map], [['a', 'new']])
})

onServers('recovery', ({ connect, storeFor, server }) => {
  const lowLevel = (t: TestContext): Client => {
    const client = Client.create({ endpoints: [server().endpoint] })
    t.after(() => client.close())
    return client
  }
  const leasesAre = (client: Client, count: number): Promise<true> =>
    eventually(`${count} leases`, 120_000, async () => (await client.lease.list()).leases.length === count)
  /** Long enough that a leaked lease outlasts the test. */
  const ttl = 600

  // Alarms, compactions, authentication and the number of leases concern the whole server.
  void describe('one at a time', { concurrency: 1 }, () => {
    void test('a service comes back after its key was deleted, its lease revoked, and NOSPACE', async (t) => {
      const [etcd, client, store] = [connect(t), lowLevel(t), storeFor(t)]
      const services = new Services(store)
      const registration = await services.register('a', 'here', { ttl })
      const isBack = () => eventually('the service', 120_000, () => store.exists('a'))
      await store.delete('a')
      await isBack()
      await etcd.revoke((await store.get('a')).lease)
      await isBack()

      const leaving = await services.register('b', 'leaving', { ttl })
      const { memberId: memberID } = await etcd.maintenance.status()
      let refused = 0
      onCalls(t, ({ code }) => code === Code.ResourceExhausted && refused++)
      const body = JSON.stringify({ action: 'ACTIVATE', memberID: String(memberID), alarm: 'NOSPACE' })
      await (await fetch(`${server().clientUrl}/v3/maintenance/alarm`, { method: 'POST', body })).text()
      for (const { lease } of await store.list().all()) await etcd.revoke(lease)
      await eventually('refused attempts', 120_000, () => refused >= 3)
      await leaving.deregister()
      await etcd.maintenance.disarm({ memberId: memberID, type: 'noSpace' })
      await isBack()
      await leasesAre(client, 1)
      assert.deepEqual([await store.count(), registration.signal.aborted], [1, false])
      await registration.deregister()
      assert.equal(await store.count(), 0)
      await leasesAre(client, 0)
    })

    void test('deregistering while a service comes back leaves nothing', async (t) => {
      const store = storeFor(t)
      const registration = await new Services(store).register('a', 'here', { ttl })
      const deregistered = new Promise((resolve) => {
        // The response to the grant has arrived, but the registration does not have the lease yet.
        onCalls(t, ({ path }) => path.endsWith('LeaseGrant') && resolve(registration.deregister()))
      })
      await store.delete('a')
      await deregistered
      await leasesAre(lowLevel(t), 0)
      assert.equal(await store.count(), 0)
    })

    void test('of two instances with one name, one stands by', async (t) => {
      const [etcd, client, store] = [connect(t), lowLevel(t), storeFor(t)]
      const services = new Services(store)
      const older = await services.register('a', 'older', { ttl })
      const newer = await services.register('a', 'newer', { ttl })
      await newer.deregister()
      await eventually('the older instance', 120_000, async () => (await store.get('a')).value === 'older')

      const newest = await services.register('a', 'newest', { ttl })
      const before = new Set((await client.lease.list()).leases.map(({ ID }) => ID))
      // Both try to come back, and the one that loses must leave the key alone.
      await store.delete('a')
      await eventually('either instance', 120_000, () => store.exists('a'))
      const winner = await store.get('a')
      await eventually('both to have new leases', 120_000, async () => {
        const { leases } = await client.lease.list()
        return leases.length === 2 && leases.every(({ ID }) => !before.has(ID))
      })
      assert.equal(winner.version, 1)
      await (winner.value === 'older' ? newest : older).deregister()
      assert.deepEqual(await store.get('a'), winner)
      await (winner.value === 'older' ? older : newest).deregister()
      await leasesAre(client, 0)
      assert.equal(await etcd.exists(`/${t.name}/a`), false)
    })

    void test('a live map says since when it is not current, and skips malformed values in a reload', async (t) => {
      const link = await ClientLink.start(t, server().clientPort)
      const [etcd, raw] = [connect(t), storeFor(t)]
      const reported: string[] = []
      const onInvalid = ({ key }: { key: string }) => reported.push(key)
      for (const [key, value] of Object.entries({ spoilt: '1', mended: 'two', known: 'three' }))
        await raw.put(key, value)
      const linked = connect(t, { endpoints: link.endpoint })
      const map = await linked.at(`/${t.name}/`, json<number>()).live(everything, { onInvalid })
      assert.equal(map.stale?.reason, undefined)

      const beforeMs = Date.now()
      link.stall()
      link.cut()
      await eventually('the map to notice', 120_000, () => map.stale !== undefined)
      const { reason, sinceMs } = map.stale!
      assert.deepEqual([reason, sinceMs >= beforeMs, map.get('spoilt')], ['disconnected', true, 1])
      await raw.put('spoilt', 'one')
      await etcd.compact((await raw.put('mended', '2')).revision)
      link.cut()
      link.heal()
      await eventually('the map to be current', 120_000, () => {
        assert.equal(map.stale?.sinceMs ?? sinceMs, sinceMs)
        return map.stale === undefined
      })
      assert.deepEqual([[...map], reported], [[['mended', 2]], ['known', 'mended', 'spoilt']])
      await linked.close()
      await eventually('the map to be closed', 120_000, () => map.stale?.reason === 'closed')
    })

    void test('a topic is read past a malformed message whose history is compacted', async (t) => {
      const raw = storeFor(t)
      const topic = new Topic(raw.at('', json<number>()))
      const { revision } = await raw.put('messages/read before', 'one')
      await raw.put('messages/bad', 'two')
      await connect(t).compact((await raw.put('messages/good', '3')).revision)
      const reported: string[] = []
      const messages = topic.read({ from: revision + 1, onInvalid: ({ key }) => reported.push(key) })
      assert.deepEqual([(await messages.next()).value?.value, reported], [3, ['bad']])
    })

    void test('a consumer misses no message behind one that was repaired and compacted', async (t) => {
      const raw = storeFor(t)
      const topic = new Topic(raw)
      await raw.put('messages/repaired', 'bad')
      await topic.publish('second')
      await connect(t).compact((await raw.put('messages/repaired', 'good')).revision)
      const messages = topic.read({ from: 1 })
      const values = [(await messages.next()).value?.value, (await messages.next()).value?.value]
      // In the other order, the offset of "good" would hide "second" from a consumer that restarts between them.
      assert.deepEqual(values, ['second', 'good'])
    })

    void test('permission to write is enough for a service, and a loss of permission is reported', async (t) => {
      const warn = t.mock.method(console, 'warn', () => undefined)
      const link = await ClientLink.start(t, server().clientPort)
      const as = (username: string, endpoints = server().endpoint): Etcd =>
        connect(t, { endpoints, credentials: { username, password: 'secret' } })
      const root = as('root')
      for (const name of ['root', 'app']) {
        await root.users.add(name, 'secret')
        await root.roles.add(name)
        await root.users.grant(name, name)
      }
      await root.roles.grant('app', { keys: prefix('/written/'), access: 'write' })
      await root.roles.grant('app', { keys: prefix('/read/'), access: 'read' })
      await root.put('/read/a', 'there')
      await root.setAuthentication(true)
      const app = as('app', link.endpoint)
      const found = await new Services(app.at('/read/')).discover()
      const registration = await new Services(app.at('/written/')).register('a', 'here', { ttl: 2 })
      await root.revoke((await root.get('/written/a')).lease)
      await eventually('the service', 120_000, () => root.exists('/written/a'))

      await root.users.revoke('app', 'app')
      // A member checks the permission when a watch is created.
      link.cut()
      await eventually('the list to fail', 120_000, () => found.stale?.reason === 'failed')
      assert.throws(() => found.pick(), { reason: 'permissionDenied' })
      await root.revoke((await root.get('/written/a')).lease)
      await eventually('the service to give up', 120_000, () => registration.signal.aborted)
      assert.throws(() => registration.signal.throwIfAborted(), { reason: 'permissionDenied' })
      assert.equal(warn.mock.calls.filter((call) => /permission/.test(String(call.arguments[0]))).length, 2)
    })
  })
})
