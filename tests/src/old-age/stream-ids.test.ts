import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ClientLink, ServerProcess, eventually, freeAfter } from '@etcd-ts/testkit'
import { SOON_MS } from '../common/cluster-faults.ts'
import { startProxy } from '../common/proxies.ts'
import { agedPrograms } from './aged-programs.ts'

for (const who of ['a client', 'the gRPC proxy'])
  void test(`queued calls succeed when the stream IDs of ${who} run out`, async (t) => {
    const { age, server, Etcd } = agedPrograms(t)
    // This applies to each connection, and only the first may run out during the puts.
    age.set({ uptimeMs: 0, streamsLeft: 150 })
    const { endpoint } = await ServerProcess.start(t, { flags: ['--max-concurrent-streams=10'] })
    const { address, pid } =
      who === 'a client'
        ? { address: endpoint, pid: process.pid }
        : await startProxy(t, server, ['grpc-proxy', 'start', `--endpoints=${endpoint}`])
    const etcd = new Etcd({ endpoints: address, timeoutMs: SOON_MS })
    freeAfter(t, () => etcd.close())
    await etcd.put('key', 'first')
    await Promise.all(Array.from({ length: 200 }, () => etcd.put('key', 'queued')))
    assert.equal((await etcd.get('key'))?.version, 201)
    await eventually('a report of the last stream ID', SOON_MS, async () => {
      await etcd.get('key')
      return age.reportOf(pid).exhaustedConnections > 0
    })
  })

void test('a watch leaves a member that falls silent just as the stream IDs run out', async (t) => {
  const { age, Etcd } = agedPrograms(t)
  age.set({ uptimeMs: 0, streamsLeft: 1e6 })
  const { endpoint } = await ServerProcess.start(t)
  const port = Number(endpoint.split(':').at(-1))
  const [first, second] = [await ClientLink.start(t, port), await ClientLink.start(t, port)]
  // A keepalive ping must not be what ends the connection.
  const keepalive = { intervalMs: 10 * SOON_MS, timeoutMs: SOON_MS }
  const etcd = new Etcd({ endpoints: [first.endpoint, second.endpoint], keepalive })
  const writer = new Etcd(endpoint)
  for (const client of [etcd, writer]) freeAfter(t, () => client.close())
  second.stall()
  const watch = etcd.watch('key')
  await watch.ready
  second.heal()

  // The health checks use up the IDs.
  const stalled = first.stallAtNextConnection()
  age.set({ uptimeMs: 10_000, streamsLeft: 2 })
  await stalled
  const { revision } = await writer.put('key', 'value')
  const { value } = await etcd.within({ timeoutMs: SOON_MS }, (signal) => {
    signal.addEventListener('abort', () => watch.close())
    return watch.next()
  })
  assert.equal(value?.revision, revision)
  assert.ok(age.reportOf(process.pid).exhaustedConnections > 0)
})
