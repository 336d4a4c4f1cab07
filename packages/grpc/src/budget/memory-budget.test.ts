import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { until } from '@etcd-ts/testkit'
import { MetadataList } from '../call/metadata.ts'
import type { Method, UnaryCall } from '../call/service.ts'
import { Code } from '../call/status.ts'
import { FrameType, Setting } from '../http2/frames.ts'
import { type Limits, windowsWithin } from '../http2/limits.ts'
import { RawPeer, data, frame, headers, message, uint32 } from '../testing/raw-peer.ts'
import { type TestServer, startServer, testServices } from '../testing/test-server.ts'
import { EVICTED, MemoryBudget } from './memory-budget.ts'

const MEBIBYTE = 1024 * 1024
const [ECHO, HANG, RENEW] = ['/test.Test/Echo', '/test.Test/Hang', '/test.Test/EchoStream']
const [WRITE, LARGE] = ['/test.Test/Write', '/test.Test/Large']
const EMPTY = Buffer.alloc(0)

interface World {
  readonly server: TestServer
  readonly budget: MemoryBudget
  /** The writes that have reached their handler, which never responds itself. */
  readonly writes: { call: UnaryCall; request: string }[]
}

async function start(t: TestContext, limitBytes: number, limits: Partial<Limits> = {}): Promise<World> {
  const budget = new MemoryBudget(limitBytes)
  const writes: World['writes'] = []
  const services = new Map<string, Method>([
    ...testServices,
    [
      WRITE,
      {
        kind: 'unary',
        handle: (call, bytes) => writes.push({ call, request: Buffer.from(bytes).toString() }),
      },
    ],
    [
      LARGE,
      { kind: 'unary', handle: (call, [mebibytes]) => call.respond(Buffer.alloc(mebibytes! * MEBIBYTE)) },
    ],
  ])
  const classOf = (path: string) => (path === WRITE ? 'write' : path === RENEW ? 'spared' : 'other')
  const server = await startServer({
    services,
    budget,
    classOf,
    limits,
    keepalive: { minTimeMs: 0, permitWithoutStream: true },
  })
  t.after(async () => {
    await server.stop()
    assert.equal(budget.usedBytes, 0)
  })
  return { server, budget, writes }
}

const streamIds = (count: number, first = 1): number[] =>
  Array.from({ length: count }, (_, i) => first + 2 * i)

/** Sends the first `bytes` of a message of 2 MB on each stream. */
async function sendParts(peer: RawPeer, ids: number[], bytes: number): Promise<void> {
  const body = message(Buffer.alloc(2_000_000))
  for (const id of ids) {
    peer.send(headers(id, ECHO))
    for (let at = 0; at < bytes; at += 16_384)
      peer.send(data(id, body.subarray(at, Math.min(bytes, at + 16_384))))
  }
  await peer.sync()
}

async function renew(peer: RawPeer, id: number): Promise<void> {
  peer.send(data(id, message('renew')))
  await peer.type(FrameType.Data, id)
}

void test('the start of a message does not take a spare buffer of its full size', async (t) => {
  const { server, budget } = await start(t, Infinity)
  const peer = await RawPeer.connect(server.port)
  const client = server.client()
  for (const id of streamIds(10)) {
    await client.unary('/test.Test/Sink', Buffer.alloc(2_000_000))
    await sendParts(peer, [id], 15)
  }
  assert.ok(budget.usedBytes < 100_000, `${budget.usedBytes} bytes`)
})

void test('a message that waits for window holds no more than its window', async (t) => {
  const { server, budget } = await start(t, Infinity, { streamWindowBytes: 65_536, grantBytesMax: 1 })
  const peer = await RawPeer.connect(server.port)
  await sendParts(peer, [1], 15)
  const grantedBytes = budget.usedBytes
  await sendParts(peer, streamIds(10, 3), 65_536)
  assert.ok(budget.usedBytes - grantedBytes < 10 * 70_000, `${budget.usedBytes} bytes`)
})

void test('a call that ends releases all that it was charged', async (t) => {
  const { server, budget } = await start(t, Infinity)
  const client = server.client()
  await client.unary(ECHO, EMPTY)
  const idleBytes = budget.usedBytes
  const metadata = MetadataList.from({ baggage: '~'.repeat(60_000) })
  const open = client.stream(HANG, { metadata })
  await client.unary(ECHO, Buffer.alloc(3 * MEBIBYTE))
  assert.ok(budget.usedBytes > idleBytes + 60_000)
  open.cancel()
  await until(() => budget.usedBytes === idleBytes)
})

void test('the largest holder loses its calls, but not its renewals, and others lose nothing', async (t) => {
  const { server, budget } = await start(t, 4 * MEBIBYTE)
  const [small, large] = [await RawPeer.connect(server.port), await RawPeer.connect(server.port)]
  await sendParts(small, [1, 3], 100_000)
  large.send(headers(1, RENEW))
  await sendParts(large, streamIds(40, 3), 100_000)
  const trailers = large.frames.find(({ type, streamId }) => type === FrameType.Headers && streamId > 1)
  assert.ok(trailers !== undefined && budget.usedBytes <= budget.limitBytes)
  await renew(large, 1)
  await small.sync()
  assert.ok(small.frames.every(({ type }) => type !== FrameType.Headers && type !== FrameType.RstStream))
})

void test('the status of an evicted call says whether its handler has run', async (t) => {
  const { server, writes } = await start(t, 4 * MEBIBYTE)
  const client = server.client()
  const codes = new Map<string, unknown>()
  const send = (name: string, bytes: number): void =>
    void client
      .unary(WRITE, Buffer.alloc(bytes, name))
      .catch(({ code, message }: Error & { code: number }) => {
        if (message === EVICTED) codes.set(name, code)
      })
  send('a', 2 * MEBIBYTE)
  await until(() => writes.length === 1)
  send('b', 1.5 * MEBIBYTE)
  send('c', 1.5 * MEBIBYTE)
  await until(() => codes.size > 0)
  for (const [name, code] of codes) {
    const hasRun = writes.some(({ request }) => request.startsWith(name))
    assert.equal(code, hasRun ? Code.Cancelled : Code.ResourceExhausted)
  }
})

void test('the unread responses of all connections share the budget', async (t) => {
  const { server, budget } = await start(t, 4 * MEBIBYTE)
  for (let i = 0; i < 10; i++) {
    const peer = await RawPeer.connect(server.port, [Setting.InitialWindowSize, 0])
    peer.send(headers(1, LARGE), data(1, message(Buffer.of(1)), true))
    await peer.sync()
    assert.ok(budget.usedBytes <= budget.limitBytes)
  }
  assert.ok(budget.evictions >= 6)
})

for (const mebibytes of [1, 3]) {
  void test(`the responses of ${mebibytes} MiB that one callback makes stay near a budget of 8 MiB`, async (t) => {
    const { server, budget, writes } = await start(t, 8 * MEBIBYTE)
    const peer = await RawPeer.connect(server.port, [Setting.InitialWindowSize, 0])
    for (const id of streamIds(100)) peer.send(headers(id, WRITE), data(id, message(''), true))
    await until(() => writes.length === 100)
    for (const { call } of writes) call.respond(Buffer.alloc(mebibytes * MEBIBYTE))
    assert.ok(budget.responses.unsent.totalBytes < (10 + mebibytes) * MEBIBYTE)
  })
}

void test('chunks that many calls send count once', async (t) => {
  const { server, budget, writes } = await start(t, 8 * MEBIBYTE)
  const peer = await RawPeer.connect(server.port, [Setting.InitialWindowSize, 0])
  for (const id of streamIds(100)) peer.send(headers(id, WRITE), data(id, message(''), true))
  await until(() => writes.length === 100)
  const shared = Buffer.alloc(3 * MEBIBYTE)
  for (const { call } of writes) await call.respondChunks([shared.subarray(0, 5000), shared.subarray(5000)])
  assert.deepEqual([Math.round(budget.responses.unsent.totalBytes / MEBIBYTE), budget.evictions], [3, 0])
})

void test('the small calls of a connection outlast its large ones', async (t) => {
  const { server, budget, writes } = await start(t, 4 * MEBIBYTE)
  for (let i = 0; i < 30; i++) {
    const peer = await RawPeer.connect(server.port)
    peer.send(headers(1, WRITE), data(1, message(''), true))
    await sendParts(peer, [3], 200_000)
  }
  assert.ok(budget.evictions > 0)
  assert.equal(writes.filter(({ call }) => !call.ended).length, 30)
})

void test('a response is not evicted for what other calls hold', async (t) => {
  const { server, budget } = await start(t, 4 * MEBIBYTE)
  const reader = await RawPeer.connect(server.port)
  reader.send(headers(1, LARGE), data(1, message(Buffer.of(2)), true))
  await reader.headers(1)
  while (budget.evictions === 0) await sendParts(await RawPeer.connect(server.port), [1], 200_000)
  reader.send(...[0, 1].map((id) => frame(FrameType.WindowUpdate, 0, id, uint32(2 * MEBIBYTE))))
  assert.equal((await reader.headers(1)).get('grpc-status'), '0')
})

void test('while connections hold much, a full socket keeps one frame, and its response arrives', async (t) => {
  const { server, budget } = await start(t, 64 * MEBIBYTE)
  const peer = await RawPeer.connect(server.port, [Setting.InitialWindowSize, 64 * MEBIBYTE])
  const socket = server.sockets[0]!
  budget.accountOf(socket).charge(40 * MEBIBYTE)
  peer.socket.pause()
  peer.send(frame(FrameType.WindowUpdate, 0, 0, uint32(64 * MEBIBYTE)))
  peer.send(headers(1, LARGE), data(1, message(Buffer.of(32)), true))
  await until(() => socket.writableLength > 0)
  assert.ok(budget.heldBytes < 40 * MEBIBYTE + 64 * 1024)
  peer.socket.resume()
  await peer.headers(1)
  assert.equal((await peer.headers(1)).get('grpc-status'), '0')
})

void test('a single response may be larger than the budget', async (t) => {
  const { server } = await start(t, MEBIBYTE)
  assert.equal((await server.client().unary(LARGE, Buffer.of(3))).length, 3 * MEBIBYTE)
})

void test('too many connections close the idlest, but not one that renews leases', async (t) => {
  const { server, budget } = await start(t, MEBIBYTE)
  const holder = await RawPeer.connect(server.port)
  holder.send(headers(1, RENEW))
  await renew(holder, 1)
  for (let i = 0; i < 100; i++) await RawPeer.connect(server.port)
  assert.ok(budget.usedBytes <= budget.limitBytes && server.sockets[1]!.destroyed)
  await renew(holder, 1)
  await server.client().unary(ECHO, EMPTY)
})

void test('a connection with many renewal streams outlasts idle connections', async (t) => {
  const { server, budget } = await start(t, 4 * MEBIBYTE)
  const holder = await RawPeer.connect(server.port)
  holder.send(...streamIds(70).map((id) => headers(id, RENEW)))
  await renew(holder, 1)
  while (budget.evictions === 0) await RawPeer.connect(server.port)
  assert.ok(!server.sockets[0]!.destroyed && server.sockets[1]!.destroyed)
})

void test('connections that renew leases keep at most half of the budget from others', async (t) => {
  const { server, budget } = await start(t, 4 * MEBIBYTE)
  const idle = await RawPeer.connect(server.port)
  for (let i = 0; i < 16; i++) {
    const holder = await RawPeer.connect(server.port)
    holder.send(...streamIds(90).map((id) => headers(id, RENEW)))
    await holder.sync()
  }
  while (budget.evictions === 0) await RawPeer.connect(server.port)
  await idle.sync()
})

void test('many large requests of one connection wait for window instead of being evicted', async (t) => {
  const { server, budget } = await start(t, 16 * MEBIBYTE, windowsWithin(16 * MEBIBYTE))
  const client = server.client()
  await client.unary(ECHO, EMPTY)
  const request = Buffer.alloc(MEBIBYTE + 1)
  await Promise.all(Array.from({ length: 100 }, () => client.unary('/test.Test/Sink', request)))
  assert.equal(budget.evictions, 0)
})

void test('renewal streams are no way around the budget', async (t) => {
  const { server, budget } = await start(t, MEBIBYTE)
  const peer = await RawPeer.connect(server.port)
  peer.send(...streamIds(1000).map((id) => headers(id, RENEW)))
  await until(() => server.sockets[0]!.destroyed)
  assert.equal(budget.usedBytes, 0)
})

void test('beside another client, the writes of a connection start in order, a window at a time', async (t) => {
  const { server, writes } = await start(t, Infinity)
  const [other, busy] = [server.client(), server.client()]
  await other.unary(ECHO, EMPTY)
  const numbers = Array.from({ length: 1000 }, (_, i) => String(i))
  const all = Promise.all(numbers.map((text) => busy.unary(WRITE, Buffer.from(text))))
  // Reads pass the waiting writes, and so do the writes of the other client.
  await busy.unary(ECHO, EMPTY)
  const window = writes.length
  assert.ok(window > 0 && window <= 64, `${window} writes`)
  const overtaking = other.unary(WRITE, Buffer.from('other'))
  await until(() => writes.length > window)
  assert.equal(writes.at(-1)!.request, 'other')
  for (let done = 0; done <= numbers.length; done++) {
    await until(() => writes.length > done)
    writes[done]!.call.respond(EMPTY)
  }
  await Promise.all([all, overtaking])
  assert.deepEqual(
    writes.map(({ request }) => request).filter((text) => text !== 'other'),
    numbers,
  )
})

void test('the window grows only while all commits are slow', () => {
  const { contention } = new MemoryBudget(Infinity)
  contention.requested({}, 0)
  contention.committed(50)
  contention.requested({}, 1)
  assert.equal(contention.writesMax, 800)
  contention.committed(1)
  assert.equal(contention.writesMax, 64)
})

void test('a client that is alone has all its writes in flight', async (t) => {
  const { server, writes } = await start(t, Infinity)
  const client = server.client()
  const all = Promise.all(Array.from({ length: 1000 }, () => client.unary(WRITE, EMPTY)))
  await client.unary(ECHO, EMPTY)
  assert.equal(writes.length, 1000)
  for (const { call } of writes) call.respond(EMPTY)
  await all
})
