import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect } from 'node:http2'
import { test } from 'node:test'
import { startServer } from '../testing/test-server.ts'

const WINDOW_BYTES = 256 * 1024

/** A message with its prefix, which take `bytes` together. */
function framed(bytes: number): Buffer {
  const frame = Buffer.alloc(bytes)
  frame.writeUInt32BE(bytes - 5, 1)
  return frame
}

// Frames need not end where messages do. Here none does, and each ends `offset` bytes into a message.
for (const offset of [1, 2, 3, 4, 5, 6, 500])
  void test(`a stream continues when its window ends ${offset} bytes into a message`, async (t) => {
    const server = await startServer()
    const session = connect(`http://127.0.0.1:${server.port}`)
    t.after(() => (session.destroy(), server.stop()))
    await once(session, 'remoteSettings')
    assert.equal(session.remoteSettings.initialWindowSize, WINDOW_BYTES)
    const rest = Array.from({ length: (3 * WINDOW_BYTES) / 1024 }, () => framed(1024))
    const sent = Buffer.concat([framed(1024 - offset), ...rest])
    const headers = {
      ':method': 'POST',
      ':path': '/test.Test/EchoStream',
      'content-type': 'application/grpc',
    }
    const echoed = await session.request(headers).end(sent).toArray()
    assert.ok(Buffer.concat(echoed as Buffer[]).equals(sent))
  })
