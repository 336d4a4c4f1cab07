// `etcd gateway` and `etcd grpc-proxy`: ours, and etcd's own, which show the same.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { hostname } from 'node:os'
import { type TestContext, test } from 'node:test'
import { Client, Etcd } from '@etcd-ts/client'
import {
  OutputLog,
  type ServerProgram,
  ServerProcess,
  freeAfter,
  makeTempDir,
  ourServer,
  realServer,
  reservePort,
  skipWithout,
} from '@etcd-ts/testkit'

/** Starts a proxy, and waits until it takes clients. @returns its address and its log */
async function startProxy(t: TestContext, program: ServerProgram, args: readonly string[]) {
  const address = `127.0.0.1:${await reservePort(t)}`
  const [command = '', ...words] = program.command
  const all = [...words, ...args, `--listen-addr=${address}`]
  const child = spawn(command, all, { stdio: ['ignore', 'pipe', 'pipe'], cwd: makeTempDir(t, 'proxy') })
  const ended = new Promise((resolve) => child.once('exit', resolve))
  freeAfter(t, async () => {
    child.kill()
    await ended
  })
  const log = new OutputLog()
  log.follow(child.stdout)
  log.follow(child.stderr)
  await log.waitFor(/ready to proxy client requests|started gRPC proxy/)
  return { address, log }
}

const bytes = (text: string) => Buffer.from(text)
const texts = (all: readonly { readonly key: Uint8Array }[]) =>
  all.map(({ key }) => Buffer.from(key).toString())

for (const [title, program] of [
  ['etcd-ts', ourServer()],
  ['real etcd', realServer()],
] as const) {
  const skip = skipWithout(program, 'etcd')

  void test(`the gateway of ${title} goes on to a member that can be reached`, { skip }, async (t) => {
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
  })

  void test(`the gRPC proxy of ${title} keeps clients in a namespace`, { skip }, async (t) => {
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
  })
}
