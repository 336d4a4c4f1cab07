import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ServerProcess, eventually, freeAfter } from '@etcd-ts/testkit'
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
