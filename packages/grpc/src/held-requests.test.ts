import assert from 'node:assert/strict'
import test, { type TestContext } from 'node:test'
import { MemoryBudget } from './budget/memory-budget.ts'
import { ErrorCode, FrameType, Setting } from './http2/frames.ts'
import type { GrpcServerOptions } from './server/server.ts'
import { data, frame, headers, message, RawPeer, settings, uint32 } from './testing/raw-peer.ts'
import { startServer, unary } from './testing/test-server.ts'

const [LARGE, HELD] = [1, 3]
const RESPONSE_BYTES = 20_000
const timeout = 20_000

/** Returns a connection on which the request `HELD` waits behind the unsent response to `LARGE`. */
async function holdRequest(t: TestContext, options: Partial<GrpcServerOptions>): Promise<RawPeer> {
  let handled = 0
  const services = unary((call) => call.respond(Buffer.alloc(handled++ === 0 ? RESPONSE_BYTES : 0)))
  const server = await startServer({ services, ...options })
  const peer = await RawPeer.connect(server.port, [Setting.InitialWindowSize, 0])
  t.after(async () => {
    peer.destroy()
    await server.stop()
  })
  for (const id of [LARGE, HELD]) peer.send(headers(id, '/test.Test/Do'), data(id, message(''), true))
  await peer.sync()
  assert.equal(handled, 1)
  return peer
}

for (const [name, sent] of Object.entries({
  'is cancelled': frame(FrameType.RstStream, 0, LARGE, uint32(ErrorCode.Cancel)),
  'is reset for a stream error': frame(FrameType.WindowUpdate, 0, LARGE, uint32(0)),
  'gets a WINDOW_UPDATE': frame(FrameType.WindowUpdate, 0, LARGE, uint32(RESPONSE_BYTES)),
  'gets its window from SETTINGS': frame(
    FrameType.Settings,
    0,
    0,
    settings([Setting.InitialWindowSize, RESPONSE_BYTES]),
  ),
}))
  void test(`a held request is served once the response before it ${name}`, { timeout }, async (t) => {
    // A sweep would resume the request too.
    const peer = await holdRequest(t, {
      limits: { connectionHighWaterBytes: 1000, sweepIntervalMs: 2 * timeout },
    })
    peer.send(sent)
    await peer.type(FrameType.Headers, HELD)
  })

void test('a held request is served once other connections release the budget', { timeout }, async (t) => {
  const budgetBytes = 10 * RESPONSE_BYTES
  const budget = new MemoryBudget(Infinity, budgetBytes)
  budget.responses.count(budgetBytes)
  const peer = await holdRequest(t, { budget, limits: { streamHighWaterBytes: 1000, sweepIntervalMs: 10 } })
  budget.responses.count(-budgetBytes)
  await peer.type(FrameType.Headers, HELD)
})
