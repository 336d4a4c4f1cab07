// Peers whose flow control and pings are unusual, but legal.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect } from 'node:http2'
import { type TestContext, test } from 'node:test'
import { createServer } from 'node:tls'
import { promisify } from 'node:util'
import { Flag, FrameType, Setting } from './http2/frames.ts'
import { defaultLimits } from './http2/limits.ts'
import { testCertificate, testKey } from './testing/certificate.ts'
import { RawPeer, data, frame, headers, listen, message, uint32 } from './testing/raw-peer.ts'
import { startServer } from './testing/test-server.ts'

const SINK = '/test.Test/Sink'

async function connected(t: TestContext, ...settings: [number, number][]): Promise<RawPeer> {
  const server = await startServer({ keepalive: { minTimeMs: 0, permitWithoutStream: true } })
  const peer = await RawPeer.connect(server.port, ...settings)
  t.after(() => (peer.destroy(), server.stop()))
  return peer
}

/** The window that the server has granted a stream so far. */
function granted({ frames }: RawPeer, id: number): number {
  return frames
    .filter(({ type, streamId }) => type === FrameType.WindowUpdate && streamId === id)
    .reduce((sum, { payload }) => sum + payload.readUInt32BE(), defaultLimits.streamWindowBytes)
}

void test('padding does not use up the window of a large message', async (t) => {
  const peer = await connected(t)
  const bytes = message(Buffer.alloc(600_000))
  peer.send(headers(1, SINK))
  for (let at = 0, used = 0; at < bytes.length; at += 16_000) {
    const payload = Buffer.concat([Buffer.of(255), bytes.subarray(at, at + 16_000), Buffer.alloc(255)])
    const isLast = at + 16_000 >= bytes.length
    await peer.sync()
    const room = granted(peer, 1) - used
    assert.ok(room >= Math.min(16_000, bytes.length - at), `${room} bytes of window at ${at}`)
    peer.send(isLast ? data(1, bytes.subarray(at), true) : frame(FrameType.Data, Flag.Padded, 1, payload))
    used += payload.length
  }
  assert.equal((await peer.headers(1)).get(':status'), '200')
})

void test('a large message that fits gets its window when the one before it in the queue is cancelled', async (t) => {
  const peer = await connected(t)
  const begin = (id: number, length: number): void =>
    peer.send(headers(id, SINK), data(id, Buffer.concat([Buffer.of(0), uint32(length)])))
  let id = -1
  do {
    begin((id += 2), 1_400_000)
    await peer.sync()
  } while (granted(peer, id) > defaultLimits.streamWindowBytes)
  begin(id + 2, 300_000)
  peer.send(frame(FrameType.RstStream, 0, id, uint32(8)))
  await peer.sync()
  await peer.sync()
  assert.ok(granted(peer, id + 2) >= 300_000)
})

for (const window of [3, 16_385, 16_388])
  void test(`a response uses all of a window of ${window} bytes`, async (t) => {
    const peer = await connected(t, [Setting.InitialWindowSize, window])
    const request = message(Buffer.alloc(20_000))
    peer.send(headers(1, '/test.Test/Echo'), data(1, request.subarray(0, 10_000)))
    peer.send(data(1, request.subarray(10_000), true))
    await peer.sync()
    await peer.sync()
    const sent = peer.frames.filter(({ type }) => type === FrameType.Data).map(({ payload }) => payload)
    assert.equal(Buffer.concat(sent).length, window)
  })

void test('as in etcd, an idle client may ping over TLS', async (t) => {
  const server = await startServer()
  const options = { key: testKey, cert: testCertificate, ALPNProtocols: ['h2'] }
  const listener = createServer(options, (socket) => server.server.handle(socket))
  const session = connect(`https://127.0.0.1:${await listen(listener)}`, { rejectUnauthorized: false })
  t.after(() => (session.destroy(), listener.close(), server.stop()))
  await once(session, 'remoteSettings')
  for (let i = 0; i < 10; i++) await promisify((done: (error: Error | null) => void) => session.ping(done))()
  assert.equal(session.closed, false)
})
