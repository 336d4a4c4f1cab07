import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { type Codec, decodeInSteps, encodeInSteps, etcdserverpb } from '@etcd-ts/api'
import { runToCompletion } from '@etcd-ts/platform'
import { GrpcClient, ServerProcess, freeAfter, makeTempDir, ourServer } from '@etcd-ts/testkit'
import { startProxy } from '../common/proxies.ts'

const { KVService, TxnRequest, TxnResponse } = etcdserverpb

const ofAnyDepth = <Message, Init>(codec: Codec<Message, Init>): Codec<Message, Init> => ({
  ...codec,
  encode: (message) => runToCompletion(encodeInSteps(codec, message)),
  decode: (bytes) => runToCompletion(decodeInSteps(codec, bytes)),
})
const deepTxn = { ...KVService.Txn, request: ofAnyDepth(TxnRequest), response: ofAnyDepth(TxnResponse) }

/** Puts a key in the innermost of `depth` txns. */
function nested(depth: number, key: Uint8Array): etcdserverpb.TxnRequestInit {
  let txn: etcdserverpb.TxnRequestInit = {
    success: [{ request: { case: 'requestPut', value: { key, prevKv: true } } }],
  }
  for (let i = 1; i < depth; i++) txn = { success: [{ request: { case: 'requestTxn', value: txn } }] }
  return txn
}

void test('txns nest as deeply as in etcd', async (t) => {
  const auditFile = join(makeTempDir(t), 'audit.log')
  const flags = ['--max-txn-ops=10000', `--audit-file=${auditFile}`, '--warning-apply-duration=1ns']
  const server = await ServerProcess.start(t, { flags })
  const proxy = await startProxy(t, ourServer(), [
    'grpc-proxy',
    'start',
    `--endpoints=${server.endpoint}`,
    '--namespace=n/',
    '--experimental-serializable-ordering',
  ])

  for (const [name, address] of [
    ['member', server.endpoint],
    ['proxy', proxy.address],
  ] as const) {
    await t.test(`over gRPC at the ${name}`, async () => {
      const client = new GrpcClient(address)
      freeAfter(t, () => client.close())
      const key = Buffer.from(name)
      await client.call(KVService.Txn, nested(128, key))
      let { response } = (await client.call(deepTxn, nested(4999, key))).responses[0]!
      let depth = 1
      for (; response?.case === 'responseTxn'; depth++) response = response.value.responses[0]!.response
      assert.equal(depth, 4999)
      assert.ok(response?.case === 'responsePut' && key.equals(response.value.prevKv!.key))
      await assert.rejects(client.call(deepTxn, nested(5000, key)), /too many operations/)
    })
  }

  await t.test('in JSON, and in the audit log', async () => {
    for (const depth of [128, 3000]) {
      const around = (key: string): string =>
        `${'{"success":[{"request_txn":'.repeat(depth)}{"success":[{"request_put":{"key":"${key}"}}]}${'}]}'.repeat(depth)}`
      const response = await fetch(`http://${server.endpoint}/v3/kv/txn`, {
        method: 'POST',
        body: around(btoa('json')),
      })
      const text = await response.text()
      assert.equal((JSON.parse(text) as { succeeded?: boolean }).succeeded, true, text)
      assert.equal(text.match(/"response_txn"/g)?.length, depth)
      assert.ok(readFileSync(auditFile, 'utf8').includes(`"request":${around('json')},"succeeded":true`))
    }
  })
})
