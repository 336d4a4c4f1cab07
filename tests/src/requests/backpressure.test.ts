// Clients that read are slowed down and never evicted, however much more than the memory budget they ask for together.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2'
import { buffer } from 'node:stream/consumers'
import { type TestContext, after, afterEach, before, describe, test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { etcdserverpb, v3lockpb } from '@etcd-ts/api'
import {
  GrpcClient,
  ManualScope,
  ServerProcess,
  eventually,
  freeAfter,
  ourServer,
  tier,
} from '@etcd-ts/testkit'
import { grpcMessage } from '../common/http2-frames.ts'
import { MEBIBYTE } from '../common/process-memory.ts'
import { startProxy } from '../common/proxies.ts'
import { scrape } from '../hostile/gauges.ts'

const { Range, Put, Txn, DeleteRange, Compact } = etcdserverpb.KVService
const { Watch } = etcdserverpb.WatchService
const BUDGET_BYTES = 16 * MEBIBYTE
const CLIENTS = 40
const value = Buffer.alloc(900_000, 'v')
const key = Buffer.from('key')
const LIST = { key: Buffer.from('list/'), rangeEnd: Buffer.from('list0') }
const LIST_KEYS = 25

/** Its streams have the smallest usual window, so a response waits in the server and not in the kernel. */
function newSession(t: TestContext, address: string): ClientHttp2Session {
  const session = connect(`http://${address}`).on('connect', () => session.setLocalWindowSize(16 * MEBIBYTE))
  freeAfter(t, () => session.destroy())
  return session
}

function call(session: ClientHttp2Session, path: string, request: Uint8Array): ClientHttp2Stream {
  const stream = session.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' })
  stream.write(grpcMessage(request))
  return stream
}

function watch(session: ClientHttp2Session, value: etcdserverpb.WatchCreateRequestInit): ClientHttp2Stream {
  return call(session, Watch.path, Watch.request.encode({ requestUnion: { case: 'createRequest', value } }))
}

function read(stream: ClientHttp2Stream, bytes = value.length): Promise<void> {
  return new Promise((resolve, reject) => {
    stream.on('data', ({ length }: Buffer) => (bytes -= length) <= 0 && resolve())
    stream.on('error', reject).on('close', () => reject(new Error(`the stream ended ${bytes} bytes early`)))
  })
}

void describe('clients that read', () => {
  const scope = new ManualScope()
  let server: ServerProcess
  let client: GrpcClient
  const put = (): Promise<unknown> => client.call(Put, { key, value })
  const putV2 = async (): Promise<unknown> => {
    const body = new URLSearchParams({ value: value.toString() })
    return (await fetch(`${server.clientUrl}/v2/keys/key`, { method: 'PUT', body })).text()
  }
  const sessions = (t: TestContext, address = server.endpoint, length = CLIENTS): ClientHttp2Session[] =>
    Array.from({ length }, () => newSession(t, address))
  const metric = async (name: string): Promise<number> =>
    (await scrape({ port: server.clientPort, path: '/metrics' })).sum(`etcd_ts_client_memory_${name}`)

  async function fanOut(streams: ClientHttp2Stream[], change: () => Promise<unknown>): Promise<void> {
    await Promise.all(streams.map((stream) => once(stream, 'response')))
    await change()
    await Promise.all(streams.map((stream) => read(stream)))
  }

  /** Its budget is half of its heap. @returns its address */
  async function smallProxy(t: TestContext, ...flags: string[]): Promise<string> {
    const program = ourServer()
    const command = ['env', 'NODE_OPTIONS=--max-old-space-size=64', ...program.command]
    const args = ['grpc-proxy', 'start', `--endpoints=${server.endpoint}`, ...flags]
    return (await startProxy(t, { ...program, command }, args)).address
  }

  before(async () => {
    const flags = [`--max-client-memory-bytes=${BUDGET_BYTES}`, '--enable-v2', '--unsafe-no-fsync']
    server = await ServerProcess.start(scope, { flags })
    client = new GrpcClient(server.endpoint)
    freeAfter(scope, () => client.close())
    await put()
    await putV2()
    for (let i = 0; i < LIST_KEYS; i++) await client.call(Put, { key: Buffer.from(`list/${i}`), value })
  })
  afterEach(async () => assert.equal(await metric('evictions_total'), 0))
  after(() => scope.end())

  const body = JSON.stringify({ create_request: { key: key.toString('base64') } })
  for (const [name, open, change] of [
    ['one key', (session) => watch(session, { key }), put],
    ['different ranges', (session, i) => watch(session, { key, rangeEnd: Buffer.from(`key${i}`) }), put],
    ['JSON', (session) => session.request({ ':method': 'POST', ':path': '/v3/watch' }).end(body), put],
    ['v2', (session) => session.request({ ':path': '/v2/keys/key?wait=true' }), putV2],
  ] as [string, (session: ClientHttp2Session, i: number) => ClientHttp2Stream, () => Promise<unknown>][])
    void test(`all get a large event: ${name}`, (t) => fanOut(sessions(t).map(open), change))

  const get = { request: { case: 'requestRange', value: { key } } } as const
  const touch = { request: { case: 'requestPut', value: { key: Buffer.from('other') } } } as const
  const replace = {
    request: { case: 'requestPut', value: { key, ignoreValue: true, prevKv: true } },
  } as const
  const getList = { request: { case: 'requestRange', value: LIST } } as const
  for (const [name, ask] of Object.entries<(session: ClientHttp2Session) => ClientHttp2Stream>({
    range: (session) => call(session, Range.path, Range.request.encode({ key })),
    'txn that reads': (session) => call(session, Txn.path, Txn.request.encode({ success: [get] })),
    'txn that writes': (session) => call(session, Txn.path, Txn.request.encode({ success: [touch, get] })),
    'txn that replaces': (session) => call(session, Txn.path, Txn.request.encode({ success: [replace] })),
    put: (session) => call(session, Put.path, Put.request.encode({ key, ignoreValue: true, prevKv: true })),
    JSON: (session) => session.request({ ':method': 'POST', ':path': '/v3/kv/range' }).end('{"key":"a2V5"}'),
    v2: (session) => session.request({ ':path': '/v2/keys/key' }),
  }))
    void test(`all get a large value: ${name}`, async (t) => {
      await Promise.all(sessions(t).map((session) => read(ask(session))))
    })

  void test('all get what they delete', tier('long'), async (t) => {
    const keys = Array.from({ length: CLIENTS }, (_, i) => Buffer.from(`deleted/${i}`))
    for (const key of keys) await client.call(Put, { key, value })
    const session = newSession(t, server.endpoint)
    const requests = keys.map((key) => DeleteRange.request.encode({ key, prevKv: true }))
    await Promise.all(requests.map((request) => read(call(session, DeleteRange.path, request))))
  })

  void test('all get large events and values through the proxy', tier('long'), async (t) => {
    const all = sessions(t, await smallProxy(t), 4 * CLIENTS)
    await fanOut(
      all.map((session) => watch(session, { key })),
      put,
    )
    await Promise.all(all.map((session) => read(call(session, Range.path, Range.request.encode({ key })))))
  })

  for (const isProxied of [false, true])
    void test(
      `get small values and events ${isProxied ? 'through the proxy' : 'by gRPC and JSON'} while slow readers queue for lists`,
      tier('long'),
      async (t) => {
        const address = isProxied ? await smallProxy(t) : server.endpoint
        // Each list takes nearly half of the room.
        const keys = isProxied ? 10 : 4
        const lists: ClientHttp2Stream[] = []
        let isSlow = true
        const finished = sessions(t, address, 8).map((session, i) => {
          const request = { ...LIST, key: Buffer.from(`list/1${i}`), limit: BigInt(keys) }
          const list = call(session, Range.path, Range.request.encode(request))
          lists.push(list.on('data', () => isSlow && list.pause()))
          return read(list, keys * value.length)
        })
        const reading = setInterval(() => lists.forEach((list) => list.resume()), 500)
        freeAfter(t, () => clearInterval(reading))
        let hasFinished = false
        void Promise.race(finished).then(() => (hasFinished = true))
        const small = { key: Buffer.from('config'), value: value.subarray(0, 6000) }
        const json = { key: small.key.toString('base64') }
        const session = newSession(t, address)
        const post = (path: string, body: object): ClientHttp2Stream =>
          session.request({ ':method': 'POST', ':path': path }).end(JSON.stringify(body))
        const watches = [
          watch(session, small),
          ...(isProxied ? [] : [post('/v3/watch', { create_request: json })]),
        ]
        await Promise.all(watches.map((stream) => once(stream, 'data')))
        // The rounds are paced by a slow reader, and span several seconds of its list.
        const paced = await Promise.race(lists.map((list) => once(list, 'data').then(() => list)))
        for (let round = 0; round < 16; round++) {
          await once(paced, 'data')
          await Promise.all([...watches.map((stream) => once(stream, 'data')), client.call(Put, small)])
          await read(call(session, Range.path, Range.request.encode(small)), small.value.length)
          if (!isProxied) await read(post('/v3/kv/range', json), small.value.length)
          assert.ok(!hasFinished)
          assert.ok((await metric('bytes')) < BUDGET_BYTES * (3 / 5))
        }
        isSlow = false
        await Promise.all(finished)
      },
    )

  void test('are served while a list that is larger than the budget waits on their connection', async (t) => {
    const session = newSession(t, server.endpoint)
    const list = call(session, Range.path, Range.request.encode(LIST))
    await once(list, 'response')
    await read(call(session, Put.path, Put.request.encode(touch.request.value)), 1)
    await read(call(session, Range.path, Range.request.encode({ key })))
    await read(list, LIST_KEYS * value.length)
  })

  void test('get a list that is larger than the budget as it was, whatever is written and compacted meanwhile', async (t) => {
    const request = { ...LIST, limit: BigInt(LIST_KEYS - 1), sortOrder: etcdserverpb.SortOrder.DESCEND }
    const txn = await client.call(Txn, { success: [{ request: { case: 'requestRange', value: request } }] })
    const { response } = txn.responses[0]!
    assert.ok(response?.case === 'responseRange')
    const expected = grpcMessage(Range.response.encode({ ...response.value, header: txn.header }))
    const list = call(newSession(t, server.endpoint), Range.path, Range.request.encode(request)).end()
    await once(list, 'response')
    const { header } = await client.call(Put, {
      key: Buffer.from('list/1'),
      value: Buffer.concat([value, key]),
    })
    await client.call(Compact, { revision: BigInt(header!.revision) })
    assert.ok((await buffer(list)).equals(expected))
  })

  void test('can write while the responses to their earlier writes wait for memory', async (t) => {
    const list = call(newSession(t, server.endpoint), Range.path, Range.request.encode(LIST))
    await once(list, 'response')
    const reading = setInterval(() => void list.read(), 500)
    freeAfter(t, () => clearInterval(reading))
    const session = newSession(t, server.endpoint)
    const changes = watch(session, { key })
    await once(changes, 'response')
    const write = Txn.request.encode({
      success: [{ request: { case: 'requestPut', value: { key, value } } }, getList],
    })
    const writes = [1, 2, 3].map(() => call(session, Txn.path, write))
    await read(changes, writes.length * value.length)
    await read(call(session, Put.path, Put.request.encode(touch.request.value)), 1)
    clearInterval(reading)
    list.resume()
    await Promise.all(writes.map((stream) => read(stream, LIST_KEYS * value.length)))
  })

  void test(
    'keep an HTTP/1.1 connection whose progress the kernel hides for seconds',
    tier('long'),
    async (t) => {
      const body = JSON.stringify({
        key: LIST.key.toString('base64'),
        range_end: LIST.rangeEnd.toString('base64'),
      })
      const sent = request(`${server.clientUrl}/v3/kv/range`, { method: 'POST', agent: false }).end(body)
      const [slow] = (await once(sent, 'response')) as [IncomingMessage]
      const waiting = call(newSession(t, server.endpoint), Range.path, Range.request.encode(LIST))
      await Promise.all([
        read(waiting, LIST_KEYS * value.length),
        once(slow, 'end'),
        setTimeout(11_000).then(() => slow.resume()),
      ])
    },
  )

  void test(
    'get a txn that is larger than the budget of a proxy with a namespace',
    tier('long'),
    async (t) => {
      // Many pairs make the conversion take several iterations.
      const [keys, small] = [500, value.subarray(0, 3000)]
      for (let i = 0; i < keys; i++) await client.call(Put, { key: Buffer.from(`small/${i}`), value: small })
      const session = newSession(t, await smallProxy(t, '--namespace=small/'))
      const all = {
        request: { case: 'requestRange', value: { key: Buffer.of(0), rangeEnd: Buffer.of(0) } },
      } as const
      const success = Array.from({ length: 100 }, () => all)
      await read(
        call(session, Txn.path, Txn.request.encode({ success })),
        success.length * keys * small.length,
      )
    },
  )

  void test('get a revision that is larger than the budget, in fragments or whole', async (t) => {
    const streams = [true, true, false].map((fragment) =>
      watch(newSession(t, server.endpoint), { ...LIST, prevKv: true, fragment }),
    )
    await Promise.all(streams.map((stream) => once(stream, 'response')))
    await client.call(DeleteRange, LIST)
    await Promise.all(streams.map((stream) => read(stream, LIST_KEYS * value.length)))
  })

  void test('leave nothing charged', async () => {
    await eventually('the release', 60_000, async () => (await metric('bytes')) < 200_000 || undefined)
  })
})

void test(
  'the eviction of a large call spares the Locks that wait on its connection',
  tier('long'),
  async (t) => {
    const server = await ServerProcess.start(t, {
      flags: [`--max-client-memory-bytes=${BUDGET_BYTES}`, '--unsafe-no-fsync'],
    })
    const client = new GrpcClient(server.endpoint)
    freeAfter(t, () => client.close())
    const { Lock } = v3lockpb.LockService
    const session = newSession(t, server.endpoint)
    let ended = 0
    await client.call(Lock, { name: key })
    for (let i = 0; i < 10; i++)
      call(session, Lock.path, Lock.request.encode({ name: key })).on('response', () => ended++)
    const waiters = { key, rangeEnd: Buffer.from('key0'), countOnly: true }
    await eventually(
      'the waiters',
      60_000,
      async () => (await client.call(Range, waiters)).count === 11 || undefined,
    )
    const largest = watch(session, { key: value })
    const evicted = once(largest.resume(), 'trailers')
    await once(largest, 'response')
    for (let i = 0; i < CLIENTS; i++)
      await once(watch(newSession(t, server.endpoint), { key: value.subarray(400_000) }), 'response')
    await evicted
    await read(call(session, Range.path, Range.request.encode({ key })), 1)
    assert.equal(ended, 0)
  },
)
