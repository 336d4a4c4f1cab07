// A request within the size limits can consist of millions of tiny parts, each of which takes far more memory than its text.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { GrpcKvClient, ServerProcess, freeAfter } from '@etcd-ts/testkit'

/** The heap that Node allows itself under a memory limit of 512 MiB. */
const env = { NODE_OPTIONS: '--max-old-space-size=256' }

void test('requests of millions of tiny parts are rejected within a small heap', async (t) => {
  const server = await ServerProcess.start(t, { env })
  const post = async (path: string, body: string): Promise<string> => {
    const headers = { 'content-type': 'application/x-www-form-urlencoded' }
    return (await fetch(`http://${server.endpoint}${path}`, { method: 'POST', headers, body })).text()
  }
  for (const part of ['{}', '{"a":1}', '[]', '1']) {
    const parts = `${part},`.repeat(8_000_000 / (part.length + 1)) + part
    assert.match(await post('/v3/kv/txn', `{"compare":[${parts}]}`), /too many values/)
  }
  assert.match(await post('/v3/watch', `{"a":[${'{},'.repeat(2_000_000)}{}]}`), /too many values/)
  assert.match(await post('/v2/keys/a', 'a&'.repeat(5_000_000)), /parameters exceeded limit/)
  assert.match(await post('/v2/keys/a', `other=${'%41+'.repeat(2_500_000)}`), /"action":"create"/)

  const kv = new GrpcKvClient(server.endpoint)
  freeAfter(t, () => kv.close())
  const compare = Array.from({ length: 500_000 }, () => ({}))
  await assert.rejects(kv.grpc.call(etcdserverpb.KVService.Txn, { compare }), /too many operations/)
})
