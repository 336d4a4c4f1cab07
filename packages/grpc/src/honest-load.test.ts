// Traffic that real clients and servers send under load or during an outage. The flood guard must not reject it.
import assert from 'node:assert/strict'
import test from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { MetadataList } from './call/metadata.ts'
import { ErrorCode, FrameType } from './http2/frames.ts'
import { RAPID_RESET_MS } from './http2/limits.ts'
import { data, frame, headers, message, RawPeer, uint32 } from './testing/raw-peer.ts'
import { startServer, streaming, testServices, type TestServer } from './testing/test-server.ts'

const HANG = '/test.Test/Hang'
const DO = '/test.Test/Do'
const CREDITS = 1000
const COUNT = 3 * CREDITS
/** A small balance without refill, so that the result does not depend on the machine's speed. */
const limits = { floodCreditMax: CREDITS, floodCreditPerSecond: 0, rapidResetsPerSecond: 0 }

const request = message('x')
const cancel = (id: number): Buffer => frame(FrameType.RstStream, 0, id, uint32(ErrorCode.Cancel))
const windowUpdate = (id: number): Buffer => frame(FrameType.WindowUpdate, 0, id, uint32(5))

/** The frames of COUNT streams. */
function each(frames: (id: number) => Buffer[]): Buffer {
  return Buffer.concat(Array.from({ length: COUNT }, (_, i) => frames(2 * i + 1)).flat())
}

async function connect(t: test.TestContext, server: TestServer): Promise<RawPeer> {
  t.after(() => server.stop())
  return RawPeer.connect(server.port)
}

for (const { name, frames } of [
  {
    name: 'calls that timed out while the server was paused',
    frames: (id: number) => [headers(id, HANG), data(id, request, true), cancel(id)],
  },
  {
    name: 'calls that end their request with an empty frame, as in grpc-js',
    frames: (id: number) => [headers(id, HANG), data(id, request), data(id, Buffer.alloc(0), true)],
  },
  {
    name: 'calls with window updates, as in Python',
    frames: (id: number) => [headers(id, HANG), windowUpdate(id), data(id, request, true), windowUpdate(0)],
  },
]) {
  void test(`a client may send thousands of ${name}, without any response`, async (t) => {
    const peer = await connect(t, await startServer({ limits }))
    peer.send(each(frames))
    await peer.sync()
  })
}

void test('a client may cancel any number of calls that have waited', async (t) => {
  const peer = await connect(t, await startServer({ limits: { ...limits, rapidResetsMax: 10 } }))
  peer.send(each((id) => [headers(id, HANG), data(id, request, true)]))
  await peer.sync()
  await sleep(2 * RAPID_RESET_MS)
  peer.send(each((id) => [cancel(id)]))
  await peer.sync()
})

void test('a client may reset thousands of streams that the server has just ended', async (t) => {
  const peer = await connect(t, await startServer({ limits, services: streaming((call) => call.end()) }))
  peer.send(each((id) => [headers(id, DO)]))
  await peer.sync()
  peer.send(each((id) => [data(id, request), cancel(id)]))
  await peer.sync()
})

for (const [state, handle] of [
  ['does not respond', () => undefined],
  ['is paused', (call) => call.pause(true)],
  ['has ended', (call) => call.end()],
] satisfies [string, Parameters<typeof streaming>[0]][]) {
  void test(`a client may send thousands of lease renewals on a stream that ${state}`, async (t) => {
    const peer = await connect(t, await startServer({ limits, services: streaming(handle) }))
    peer.send(
      headers(1, DO),
      each(() => [data(1, request)]),
    )
    await peer.sync()
  })
}

void test('a client may receive thousands of small watch events, and cancel while more are under way', async (t) => {
  const watch = streaming((call) => {
    for (let i = 0; i < 2 * COUNT; i++) call.write(Buffer.from('event'))
  })
  const server = await startServer({ services: new Map([...testServices, ...watch]) })
  t.after(() => server.stop())
  const client = server.client({ limits })
  const stream = client.stream(DO)
  let events = 0
  stream.onMessage = () => {
    if (++events === COUNT) stream.cancel()
  }
  await new Promise((resolve) => (stream.onEnd = resolve))
  assert.equal(events, COUNT)
  await client.unary('/test.Test/Echo', request)
  assert.equal(server.sockets.length, 1)
})

void test('a client may send metadata that is larger than a frame', async (t) => {
  const server = await startServer({ limits: { ...limits, floodCreditMax: 5 } })
  t.after(() => server.stop())
  const metadata = new MetadataList()
  metadata.add('baggage', '~'.repeat(40_000))
  await server.client().unary('/test.Test/Echo', request, { metadata })
})
