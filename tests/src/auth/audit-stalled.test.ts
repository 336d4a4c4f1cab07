// An audit log that cannot be written stops writes, and sends clients to other members if there are any.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { closeSync, constants, openSync, readSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { GrpcClient, HttpClient, ServerProcess, eventually, freeAfter, makeTempDir } from '@etcd-ts/testkit'
import { assemble, createServers, list, withClient } from '../cluster/auto-members.ts'
import { SOON_MS } from '../common/cluster-faults.ts'

const { KVService, LeaseService } = etcdserverpb
const TIMED_OUT = { code: 14, text: 'etcdserver: request timed out' }
const REJECTED = {
  code: 14,
  text: 'etcdserver: the audit log cannot be written; the request was not applied',
}

void test(
  'a FIFO without a reader, and then with one that does not read',
  { skip: process.platform !== 'linux' },
  async (t) => {
    const path = join(makeTempDir(t, 'audit'), 'pipe')
    execFileSync('mkfifo', [path])
    const server = await ServerProcess.start(t, { flags: [`--audit-file=${path}`] })
    const grpc = new GrpcClient(server.endpoint)
    const http = new HttpClient(server.clientUrl)
    freeAfter(t, () => grpc.close())
    freeAfter(t, () => http.close())
    const put = (key: string): Promise<unknown> => grpc.call(KVService.Put, { key: Buffer.from(key) })
    const count = async (key: string): Promise<number> =>
      (await grpc.call(KVService.Range, { key: Buffer.from(key) })).count

    await Promise.all([
      assert.rejects(put('unacknowledged'), TIMED_OUT),
      assert.rejects(http.send('PUT', '/v2/keys/a', ''), { code: 'ECONNRESET' }),
    ])
    await assert.rejects(put('rejected'), REJECTED)
    assert.equal((await http.send('PUT', '/v2/keys/rejected', '')).status, 503)
    assert.deepEqual([await count('unacknowledged'), await count('rejected')], [1, 0])

    const reader = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK)
    freeAfter(t, () => closeSync(reader))
    const { ID } = await eventually('a write', 5000, () =>
      grpc.call(LeaseService.LeaseGrant, { TTL: 60n }).catch(() => undefined),
    )
    const chunk = Buffer.alloc(4096)
    const records = chunk.toString('utf8', 0, readSync(reader, chunk))
    for (const text of ['"key":"unacknowledged"', '/v2/keys/a', 'LeaseGrant'])
      assert.ok(records.includes(text), text)

    await assert.rejects(put('x'.repeat(1_100_000)), TIMED_OUT)
    await assert.rejects(put('rejected'), REJECTED)
    assert.equal((await http.get('/readyz')).status, 200)
    assert.match((await http.post('/v3/lease/keepalive', `{"ID":"${ID}"}`)).body, /"TTL":"60"/)
    assert.equal((await server.stop()).signal, 'SIGTERM')
  },
)

void test(
  'a member whose audit log stalls steps aside',
  { skip: process.platform !== 'linux' },
  async (t) => {
    const path = join(makeTempDir(t, 'audit'), 'pipe')
    execFileSync('mkfifo', [path])
    const servers = await createServers(t, 2)
    const server = servers[0]!
    server.flags = [...server.flags, `--audit-file=${path}`]
    list(servers, 'new')
    await assemble(servers)
    const { ID } = await withClient(servers[1]!, (other) =>
      other.call(LeaseService.LeaseGrant, { TTL: 600n }),
    )
    await withClient(server, async (client) => {
      const key = Buffer.from('key')
      const put = () => client.call(KVService.Put, { key })
      await assert.rejects(put(), { code: 14 })
      await server.log.waitFor(/sending its clients to other members/, { timeoutMs: SOON_MS })
      await assert.rejects(put(), /waiting for the audit log/)
      await assert.rejects(client.call(KVService.Range, { key }), /waiting for the audit log/)
      await client.call(KVService.Range, { key, serializable: true })
      const ttls: bigint[] = []
      const renewals = client.open(LeaseService.LeaseKeepAlive, ({ TTL }) => ttls.push(TTL))
      renewals.send({ ID })
      renewals.halfClose()
      await renewals.ended
      assert.deepEqual(ttls, [600n])
      const reader = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK)
      freeAfter(t, () => closeSync(reader))
      await eventually('a write', SOON_MS, () => put().catch(() => undefined))
    })
  },
)
