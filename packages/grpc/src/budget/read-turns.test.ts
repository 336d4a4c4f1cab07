import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FrameType } from '../http2/frames.ts'
import { RawPeer, data, headers, message } from '../testing/raw-peer.ts'
import { startServer, unary } from '../testing/test-server.ts'

const CONNECTIONS = 200
const REQUEST_MS = 2

void test('timers run during a burst of requests on many connections, and each keeps its order', async (t) => {
  let sinceTimer = 0
  let sinceTimerMax = 0
  const services = unary((call, request) => {
    for (const endMs = performance.now() + REQUEST_MS; performance.now() < endMs;);
    sinceTimerMax = Math.max(sinceTimerMax, ++sinceTimer)
    call.respond(request)
  })
  const server = await startServer({ services })
  t.after(() => server.stop())
  const peers = await Promise.all(Array.from({ length: CONNECTIONS }, () => RawPeer.connect(server.port)))
  await Promise.all(peers.map((peer) => peer.sync()))
  const timer = setInterval(() => (sinceTimer = 0), 1)
  t.after(() => clearInterval(timer))

  await Promise.all(
    peers.map(async (peer) => {
      peer.send(headers(1, '/test.Test/Do'), data(1, message('a'), true))
      // The ping arrives while the request waits, and its acknowledgement must not overtake the response.
      await new Promise(setImmediate)
      await peer.sync()
      assert.ok(peer.frames.some(({ type }) => type === FrameType.Data))
    }),
  )
  assert.ok(sinceTimerMax <= 50, `${sinceTimerMax} requests were handled between two timers`)
})
