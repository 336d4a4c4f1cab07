/** Peers that are slow, or that wait for their turn, must not be treated as if they had stopped. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { test, type TestContext } from 'node:test'
import tls from 'node:tls'
import { SimClock, systemClock } from '@etcd-ts/platform'
import { until } from '@etcd-ts/testkit'
import { MemoryBudget } from './budget/memory-budget.ts'
import type { StreamCall, UnaryCall } from './call/service.ts'
import { Code, type Status } from './call/status.ts'
import { FrameType, PREFACE, Setting, WINDOW_MAX } from './http2/frames.ts'
import { defaultLimits } from './http2/limits.ts'
import { GrpcServer } from './server/server.ts'
import { testCertificate, testKey } from './testing/certificate.ts'
import { data, frame, headers, listen, message, settings, uint32 } from './testing/raw-peer.ts'
import { startServer, streaming, testServices } from './testing/test-server.ts'

const DO = '/test.Test/Do'
const MEBIBYTE = 1 << 20
const WINDOW_BYTES = 128 * 1024

void test('a TLS connection that is congested by a large response keeps a short backlog, and is still read', async (t) => {
  const calls: StreamCall[] = []
  const server = new GrpcServer({ services: streaming((call) => calls.push(call)) })
  const listener = tls.createServer({ key: testKey, cert: testCertificate }, (socket) =>
    server.handle(socket),
  )
  const accepted = once(listener, 'secureConnection')
  const peer = tls.connect({ port: await listen(listener), host: '127.0.0.1', rejectUnauthorized: false })
  t.after(() => (peer.destroy(), listener.close(), server.close(0)))
  peer.write(PREFACE)
  peer.write(frame(FrameType.Settings, 0, 0, settings([Setting.InitialWindowSize, WINDOW_MAX])))
  peer.write(Buffer.concat([frame(FrameType.WindowUpdate, 0, 0, uint32(64 * MEBIBYTE)), headers(1, DO)]))
  const [socket] = (await accepted) as [tls.TLSSocket]
  await until(() => calls.length > 0)
  const call = calls[0]!
  call.writeChunks!(Array<Buffer>(64).fill(Buffer.alloc(MEBIBYTE)))
  await until(() => !call.reader.isReading)
  assert.ok(socket.writableLength < MEBIBYTE, `a backlog of ${socket.writableLength} bytes`)
  for (let i = 0; i < 3; i++) {
    peer.write(data(1, message('renewal')))
    await new Promise((received) => (call.onMessage = received))
  }
})

/** Timers wait for the test, but output flows as it does on the real sockets. */
class ManualTimers extends SimClock {
  override soon(run: () => void): void {
    systemClock.soon(run)
  }
}

void test('an upload waits for its window as long as the server takes', async (t) => {
  const calls: StreamCall[] = []
  const server = await startServer({ services: streaming((call) => (call.pause(true), calls.push(call))) })
  t.after(() => server.stop())
  const clock = new ManualTimers()
  const stream = server.client({ clock }).stream(DO)
  const ended = new Promise<Status>((resolve) => (stream.onEnd = resolve))
  stream.write(Buffer.alloc(MEBIBYTE))
  await until(
    () => stream.bufferedBytes <= MEBIBYTE + 5 - defaultLimits.streamWindowBytes && calls.length > 0,
  )
  await clock.advance(2 * defaultLimits.stallTimeoutMs)
  const call = calls[0]!
  call.onMessage = () => call.end()
  call.pause(false)
  assert.equal((await ended).code, Code.Ok)
})

/** A server and a client with small windows. `elapse` lets time pass for both, and waits for what they send in response. */
async function startPair(t: TestContext) {
  const clock = new ManualTimers()
  const calls: StreamCall[] = []
  const services = new Map([...testServices, ...streaming((call) => calls.push(call))])
  const server = await startServer({ services, budget: new MemoryBudget(Infinity, Infinity, clock) })
  const client = server.client({ clock, limits: { streamWindowBytes: WINDOW_BYTES, grantBytesMax: 1 } })
  t.after(() => server.stop())
  const roundTrip = () => client.unary('/test.Test/Sink', new Uint8Array())
  const open = async () => {
    const stream = client.stream(DO)
    const ended = new Promise<Status>((resolve) => (stream.onEnd = resolve))
    await roundTrip()
    return { stream, ended, call: calls.at(-1)! }
  }
  const elapse = async (ms: number): Promise<void> => {
    await roundTrip()
    await clock.advance(ms)
    await roundTrip()
  }
  return { open, elapse }
}

void test('a large response that waits for another one at the client is not dropped as unread', async (t) => {
  const { open, elapse } = await startPair(t)
  const [first, second] = [await open(), await open()]
  const response = Buffer.alloc(3 * WINDOW_BYTES, 'abcdefg')
  const parts = (first.call as StreamCall & UnaryCall).respondInParts!(response.length, () => undefined)
  parts.write([response.subarray(0, 1)])
  const received: Buffer[] = []
  second.stream.onMessage = (bytes) => received.push(Buffer.from(bytes))
  await elapse(0)
  second.call.write(response)
  second.call.end()
  for (let i = 0; i < 8; i++) await elapse(defaultLimits.stallTimeoutMs / 4)
  assert.equal(received.length, 0)
  parts.write([response.subarray(1)])
  parts.end()
  assert.deepEqual([(await first.ended).code, (await second.ended).code], [Code.Ok, Code.Ok])
  assert.ok(received[0]!.equals(response))
})

for (const { name, isReading, code } of [
  {
    name: 'a stream that is read more slowly than a window per stall time completes',
    isReading: true,
    code: Code.Ok,
  },
  { name: 'a stream that stays paused is dropped as unread', isReading: false, code: Code.Unavailable },
])
  void test(name, async (t) => {
    const { open, elapse } = await startPair(t)
    const { stream, call, ended } = await open()
    stream.onMessage = () => stream.pause(true)
    for (let i = 0; i < 64; i++) call.write(Buffer.alloc(WINDOW_BYTES / 32))
    call.end()
    for (let i = 0; i < 8; i++) {
      await elapse(defaultLimits.stallTimeoutMs / 4)
      if (isReading) stream.pause(false)
    }
    stream.onMessage = undefined
    stream.pause(false)
    assert.equal((await ended).code, code)
  })
