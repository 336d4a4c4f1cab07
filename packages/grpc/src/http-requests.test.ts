import assert from 'node:assert/strict'
import { once } from 'node:events'
import http2, {
  type ClientHttp2Session,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
} from 'node:http2'
import { buffer } from 'node:stream/consumers'
import test, { type TestContext } from 'node:test'
import type { HttpStream } from './server/http-stream.ts'
import { message } from './testing/raw-peer.ts'
import { startServer } from './testing/test-server.ts'

/** Opens a session to a server that passes non-gRPC requests to `onRequest`. */
async function startSession(
  t: TestContext,
  onRequest: (stream: HttpStream) => void,
): Promise<ClientHttp2Session> {
  const server = await startServer({ onRequest })
  const session = http2.connect(`http://127.0.0.1:${server.port}`)
  t.after(async () => {
    session.destroy()
    await server.stop()
  })
  return session
}

async function ask(
  session: ClientHttp2Session,
  headers: OutgoingHttpHeaders,
  body: Uint8Array = Buffer.alloc(0),
): Promise<{ headers: IncomingHttpHeaders; body: Buffer }> {
  const request = session.request({ ':method': 'POST', ...headers })
  if (!request.writableEnded) request.end(body)
  const [answered] = (await once(request, 'response')) as [IncomingHttpHeaders]
  return { headers: answered, body: await buffer(request) }
}

/** Responds with the request body. */
function echo(stream: HttpStream): void {
  stream.sendHead(200, [['x-target', stream.head.target]])
  stream.onBody = (bytes) => {
    if (stream.write(bytes)) stream.readMore()
  }
  stream.onDrain = () => stream.readMore()
  stream.onBodyEnd = () => stream.end()
}

for (const size of [0, 1, 100_000, 3_000_000])
  void test(`a body of ${size} bytes goes there and back`, async (t) => {
    const session = await startSession(t, echo)
    const sent = Buffer.alloc(size, 'etcd')
    const { headers, body } = await ask(session, { ':path': '/a?b=c' }, sent)
    assert.equal(headers['x-target'], '/a?b=c')
    assert.ok(body.equals(sent))
  })

void test('gRPC and other requests share a connection', async (t) => {
  const seen: HttpStream['head'][] = []
  const session = await startSession(t, (stream) => {
    seen.push(stream.head)
    stream.sendHead(404, [], true)
  })
  const grpc = { ':path': '/test.Test/Echo', 'content-type': 'application/grpc' }
  const [call, page] = await Promise.all([
    ask(session, grpc, message('hello')),
    ask(session, { ':method': 'GET', ':path': '/page', 'x-ask': 'this' }),
  ])
  assert.deepEqual(call.body, message('hello'))
  assert.equal(page.headers[':status'], 404)
  const [head] = seen
  assert.equal(head?.method, 'GET')
  assert.deepEqual(
    head.fields.map(([name]) => name),
    ['host', 'x-ask'],
  )
})

void test('a response may come before the request has ended', async (t) => {
  const session = await startSession(t, (stream) => {
    stream.sendHead(413, [])
    stream.write(Buffer.from('too large'), true)
  })
  const request = session.request({ ':method': 'POST', ':path': '/' })
  request.write('some')
  const [headers] = (await once(request, 'response')) as [IncomingHttpHeaders]
  assert.equal(headers[':status'], 413)
  assert.equal((await buffer(request)).toString(), 'too large')
})

void test('the handler is notified when the client disconnects', async (t) => {
  let onClosed: () => void = () => undefined
  const closed = new Promise<void>((resolve) => {
    onClosed = resolve
  })
  const session = await startSession(t, (stream) => {
    stream.onClose = onClosed
    stream.sendHead(200, [])
  })
  const request = session.request({ ':path': '/events' })
  await once(request, 'response')
  request.close(http2.constants.NGHTTP2_CANCEL)
  await closed
})
