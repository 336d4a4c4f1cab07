// `etcd gateway` and `etcd grpc-proxy`: ours, and etcd's own, which show the same.
import assert from 'node:assert/strict'
import { hostname } from 'node:os'
import { test } from 'node:test'
import { etcdserverpb, etcdts } from '@etcd-ts/api'
import { Client, Etcd } from '@etcd-ts/client'
import {
  ClusterProcess,
  GrpcClient,
  ServerProcess,
  eventually,
  freeAfter,
  ourServer,
  realServer,
  reservePort,
  skipWithout,
  tier,
} from '@etcd-ts/testkit'
import { QUICK_PASSWORDS, enableAuth } from '../auth/users.ts'
import { grpcWire } from '../auth/wires.ts'
import { localhost } from '../common/certificates.ts'
import { isInterrupted } from '../common/interrupted.ts'
import { startGrpcProxy, startProxy } from '../common/proxies.ts'

const bytes = (text: string) => Buffer.from(text)
const texts = (all: readonly { readonly key: Uint8Array }[]) =>
  all.map(({ key }) => Buffer.from(key).toString())

for (const [title, program] of [
  ['etcd-ts', ourServer()],
  ['real etcd', realServer()],
] as const) {
  const skip = skipWithout(program, 'etcd')

  void test(
    `the gateway of ${title} goes on to a member that can be reached`,
    { skip, ...tier('long', title !== 'etcd-ts') },
    async (t) => {
      const member = await ServerProcess.start(t)
      const nobody = `127.0.0.1:${await reservePort(t)}`
      const endpoints = `--endpoints=${nobody},${member.endpoint}`
      const { address, log } = await startProxy(t, program!, ['gateway', 'start', endpoints])
      const etcd = new Etcd(address)
      freeAfter(t, () => etcd.close())
      await etcd.put('greeting', 'hello')
      assert.equal((await etcd.get('greeting')).value, 'hello')
      assert.match(await (await fetch(`http://${address}/health`)).text(), /"true"/)
      await log.waitFor(/deactivated endpoint/)
    },
  )

  void test(
    `the gRPC proxy of ${title} keeps clients in a namespace`,
    { skip, ...tier('long', title !== 'etcd-ts') },
    async (t) => {
      const member = await ServerProcess.start(t)
      const { address } = await startProxy(t, program!, [
        'grpc-proxy',
        'start',
        `--endpoints=${member.endpoint}`,
        '--namespace=app/',
        '--advertise-client-url=proxy.example:23790',
      ])
      const direct = Client.create({ endpoints: [member.endpoint] })
      const client = Client.create({ endpoints: [address] })
      freeAfter(t, () => {
        direct.close()
        client.close()
      })
      await direct.kv.put({ key: bytes('other'), value: bytes('1') })
      const watcher = client.watch({ key: bytes('a'), rangeEnd: bytes('z') })
      await watcher.created

      await client.kv.put({ key: bytes('key'), value: bytes('1') })
      const { succeeded, responses } = await client.kv.txn({
        compare: [
          { key: bytes('key'), target: 3, result: 0, targetUnion: { case: 'value', value: bytes('1') } },
        ],
        success: [
          { request: { case: 'requestPut', value: { key: bytes('key'), value: bytes('2'), prevKv: true } } },
          { request: { case: 'requestRange', value: { key: bytes('a'), rangeEnd: bytes('\0') } } },
        ],
      })
      assert.ok(succeeded)
      const [put, range] = responses.map(({ response }) => response)
      assert.deepEqual(put?.case === 'responsePut' && texts([put.value.prevKv!]), ['key'])
      assert.deepEqual(range?.case === 'responseRange' && texts(range.value.kvs), ['key'])

      const all = { key: bytes('\0'), rangeEnd: bytes('\0') }
      assert.deepEqual(texts((await client.kv.range(all)).kvs), ['key'])
      assert.deepEqual(texts((await direct.kv.range(all)).kvs), ['app/key', 'other'])
      assert.deepEqual(texts((await client.kv.deleteRange({ ...all, prevKv: true })).prevKvs), ['key'])

      const events = []
      while (events.length < 3) events.push(...((await watcher.next()).value?.events ?? []))
      assert.deepEqual(texts(events.map(({ kv }) => kv!)), ['key', 'key', 'key'])
      await assert.rejects(client.kv.put({ key: bytes(''), value: bytes('1') }), {
        code: 3,
        message: 'etcdserver: key is not provided',
      })
      const { members } = await client.cluster.memberList({})
      assert.deepEqual(
        members.map(({ name, clientURLs }) => [name, clientURLs]),
        [[hostname(), ['proxy.example:23790']]],
      )
    },
  )
}

void test('the gRPC proxy does not start with a certificate that would make its clients a user', async (t) => {
  const nobody = `--endpoints=127.0.0.1:${await reservePort(t)}`
  const args = ['grpc-proxy', 'start', nobody, `--cert=${localhost.certFile}`, `--key=${localhost.keyFile}`]
  await assert.rejects(
    startProxy(t, ourServer(), args),
    /code 1.*cert has non empty Common Name \(localhost\).*a certificate without a common name/s,
  )
})

void test('the gRPC proxy keeps a watch without a key in its namespace, and forwards both kinds of tokens', async (t) => {
  const member = await ServerProcess.start(t, { flags: [QUICK_PASSWORDS] })
  const args = ['grpc-proxy', 'start', `--endpoints=${member.endpoint}`, '--namespace=b/']
  const { address } = await startProxy(t, ourServer(), args)
  const [direct, proxied] = [new GrpcClient(member.endpoint), new GrpcClient(address)]
  freeAfter(t, () => [direct, proxied].forEach((client) => client.close()))
  const { KVService, WatchService } = etcdserverpb
  await enableAuth(direct)
  await direct.call(KVService.Put, { key: bytes('a/outside') })
  await proxied.call(KVService.Put, { key: bytes('inside') }, { metadata: { authorization: direct.token! } })

  const request = {
    requestUnion: { case: 'createRequest', value: { rangeEnd: bytes('\0'), startRevision: 1n } },
  }
  const wire = grpcWire(t, { endpoint: address })
  const { responses } = await wire.call(WatchService.Watch, request, { token: direct.token, count: 2 })
  const { events } = responses[1] as etcdserverpb.WatchResponse
  assert.deepEqual(texts(events.map(({ kv }) => kv!)), ['inside'])

  // Diagnostics would name keys outside the namespace.
  const asRoot = { metadata: { authorization: direct.token! } }
  await assert.rejects(proxied.call(etcdts.DiagnosticsService.Activity, {}, asRoot), { code: 12 })
})

void test('the gRPC proxy follows the voting members, and logs messages', async (t) => {
  const { KVService, ClusterService } = etcdserverpb
  const cluster = await ClusterProcess.start(t, { size: 1, flags: ['--strict-reconfig-check=false'] })
  const first = cluster.members[0]!
  const second = await cluster.join({ learner: true })
  const { address, log } = await startProxy(t, ourServer(), [
    'grpc-proxy',
    `--endpoints=${first.endpoint}`,
    '--endpoints-auto-sync-interval=100ms',
    'start',
    '--advertise-client-url=',
    '--experimental-enable-grpc-logging',
  ])
  const proxied = new GrpcClient(address)
  freeAfter(t, () => proxied.close())
  const synced = (...members: readonly (typeof first)[]): Promise<string> => {
    const urls = members.map(({ server }) => server.clientUrl).toSorted()
    return log.waitFor(new RegExp(`synced the endpoints.*\\[${JSON.stringify(urls).slice(1)}`))
  }
  await synced(first)
  const { members } = await proxied.call(ClusterService.MemberList, {})
  assert.deepEqual(new Set(members.map(({ ID }) => ID)), new Set([first.id, second.id]))

  await cluster.promote(second)
  await synced(first, second)
  const unstarted = await cluster.announce()
  await cluster.remove(unstarted)
  await cluster.moveLeader(second)
  await cluster.remove(first)
  await synced(second)
  const { header } = await proxied.call(KVService.Put, { key: bytes('key') })
  assert.equal(header?.memberId, second.id)
  assert.equal(log.lines.filter((line) => line.includes('synced the endpoints')).length, 3)

  await log.waitFor(/sent a request to a member.*KV\/Put.*a2V5/)
  await proxied.call(etcdserverpb.AuthService.UserAdd, { name: 'alice', password: 'secret' })
  await log.waitFor(/received a response from a member.*UserAdd/)
  assert.equal(log.find(/secret/), undefined)
})

void test('with serializable ordering, the gRPC proxy does not read from a member that is behind', async (t) => {
  const { KVService } = etcdserverpb
  const cluster = await ClusterProcess.start(t, { links: true })
  const leader = await cluster.leader()
  const [behind] = await cluster.followers()
  const address = await startGrpcProxy(t, [leader, behind!], ['--experimental-serializable-ordering'])
  const proxied = new GrpcClient(address)
  freeAfter(t, () => proxied.close())
  const read = { key: bytes('key'), serializable: true }
  cluster.isolate(behind!)
  await cluster.call(KVService.Put, { key: read.key }, { except: behind! })
  const options = { timeoutMs: 300 }
  await eventually('a read', 120_000, () => proxied.call(KVService.Range, read, options))

  await leader.kill()
  assert.equal((await behind!.grpc.call(KVService.Range, read)).kvs.length, 0)
  const txn = { success: [{ request: { case: 'requestRange' as const, value: read } }] }
  // The first call may still go to the dead member.
  await assert.rejects(proxied.call(KVService.Range, read, options), isInterrupted)
  await Promise.all([
    assert.rejects(proxied.call(KVService.Range, read, options), isInterrupted),
    assert.rejects(proxied.call(KVService.Txn, txn, options), isInterrupted),
  ])
  cluster.heal()
  const { kvs } = await eventually('a read', 120_000, () => proxied.call(KVService.Range, read))
  assert.deepEqual(texts(kvs), ['key'])
})
