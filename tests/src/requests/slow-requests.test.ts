import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { Client } from '@etcd-ts/client'
import { ServerProcess, freeAfter, ourServer, realServer, skipWithout } from '@etcd-ts/testkit'

const a = Buffer.from('a')
const b = Buffer.from('b')
const lease = 0x1234n
const { CompareResult, CompareTarget } = etcdserverpb

/** Changes of all kinds, each of which a member applies. */
async function change({ kv, lease: leases, auth }: Client): Promise<void> {
  await kv.put({ key: a, value: a })
  await kv.put({ key: Buffer.from('\x01é"\\\n'), value: Buffer.from('secret'), prevKv: true })
  await assert.rejects(kv.put({ key: a, value: a, lease: 7n }), { reason: 'leaseNotFound' })
  await leases.grant({ ID: lease, TTL: 100n })
  const isSecret = { case: 'value', value: Buffer.from('secret') } as const
  const isYoung = { case: 'version', value: 3n } as const
  await kv.txn({
    compare: [
      { target: CompareTarget.VALUE, key: a, targetUnion: isSecret },
      { target: CompareTarget.VERSION, result: CompareResult.LESS, key: a, targetUnion: isYoung },
    ],
    failure: [
      { request: { case: 'requestPut', value: { key: a, value: Buffer.from('secret'), lease } } },
      { request: { case: 'requestRange', value: { key: a, limit: 2n } } },
      { request: { case: 'requestTxn', value: {} } },
    ],
  })
  await kv.deleteRange({ key: a, rangeEnd: b, prevKv: true })
  await leases.revoke({ ID: lease })
  await kv.compact({ revision: 2n })
  await auth.userAdd({ name: 'alice', password: 'secret' })
  await auth.roleAdd({ name: 'reader' })
}

/** Writes enough keys to make a range over them a long task. */
async function fill({ kv }: Client): Promise<void> {
  for (let from = 100; from < 120; from++) {
    const puts = Array.from({ length: 128 }, (_, i) => {
      return { request: { case: 'requestPut', value: { key: Buffer.from(`k${from}${i}`) } } } as const
    })
    await kv.txn({ success: puts })
  }
}

/** The requests as etcd logs them, without values and passwords. */
const logged = [
  'put:<key:"a" value_size:1 >',
  'put:<key:"\\001\\303\\251\\"\\\\\\n" value_size:6 prev_kv:true >',
  'put:<key:"a" value_size:1 lease:7 >',
  'lease_grant:<ttl:100-second id:0000000000001234>',
  'txn:<compare:<target:VALUE key:"a" value_size:6  result:LESS key:"a" version:3 > success:<> ' +
    'failure:<request_put:<key:"a" value_size:6 lease:4660 > request_range:<key:"a" limit:2 >  ' +
    'request_txn:<compare:<> success:<> failure:<>>>>',
  'delete_range:<key:"a" range_end:"b" prev_kv:true > ',
  'lease_revoke:<id:0000000000001234>',
  'compaction:<revision:2 > ',
  'auth_user_add:<name:alice>',
  'auth_role_add:<name:"reader" > ',
]

for (const program of [ourServer(), realServer()])
  void test(
    `${program?.title ?? 'real etcd'} warns of requests that take longer than --warning-apply-duration`,
    { skip: skipWithout(program, 'etcd') ?? false },
    async (t) => {
      const flags = ['--experimental-warning-apply-duration=1ns']
      const server = await ServerProcess.start(t, { program: program!, flags })
      const client = await Client.connect({ endpoints: [server.endpoint] })
      freeAfter(t, () => client.close())
      await change(client)
      await server.log.waitFor(/auth_role_add/)
      const lines = server
        .linesOfThisRun()
        .filter((line) => line.includes('apply request took too long') && line.includes('header:'))
        // etcd 3.4 publishes these at startup with v2 requests, which have no header.
        .filter((line) => !/cluster_(?:version|member_attr)_set/.test(line))
        .map((line) => JSON.parse(line) as Record<string, string>)
      for (const line of lines) {
        assert.equal(line['level'], 'warn')
        assert.match(line['took']!, /^[\d.]+(µs|ms|s)$/)
        assert.equal(line['expected-duration'], '1ns')
        assert.equal(line['prefix'], '')
      }
      const requests = lines.map(({ request }) => request!.replace(/^header:<ID:\d+ > /, ''))
      assert.deepEqual(requests, logged)
      const ofKeys = lines.filter(({ request }) => / (put|txn|delete_range):/.test(request!))
      assert.deepEqual(
        ofKeys.map(({ response }) => response),
        ['size:4', 'size:4', '', 'size:52', 'size:28'],
      )
      assert.match(ofKeys[2]!['error']!, /lease not found/)

      await fill(client)
      await client.kv.range({ key: Buffer.from('k'), rangeEnd: Buffer.from('l') })
      const { prefix, request, response } = JSON.parse(
        await server.log.waitFor(/took too long.*read-only range/),
      ) as Record<string, string>
      assert.deepEqual([prefix, request], ['read-only range ', 'key:"k" range_end:"l" '])
      assert.equal(response, 'range_response_count:2560 size:41327')
    },
  )

void test('only a unary call that exceeds --warning-unary-request-duration is logged', async (t) => {
  for (const [duration, count] of Object.entries({ '1ns': 1, '1h': 0 })) {
    const server = await ServerProcess.start(t, { flags: [`--warning-unary-request-duration=${duration}`] })
    await fetch(`${server.clientUrl}/v3/kv/put`, { method: 'POST', body: '{"key":"YQ=="}' })
    for (const path of ['lock/lock', 'election/campaign'])
      await fetch(`${server.clientUrl}/v3/${path}`, { method: 'POST', body: `{"name":"${btoa(path)}"}` })
    await server.stop()
    assert.doesNotMatch(server.log.lines.join('\n'), /request stats.*(Lock|Campaign)/)
    const line =
      /"request stats","time spent":".+s","remote":"127.0.0.1","response type":"\/etcdserverpb.KV\/Put","request size":3/
    assert.equal(server.log.lines.filter((text) => line.test(text)).length, count)
  }
})
