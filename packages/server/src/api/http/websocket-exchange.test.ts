import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, type Socket, connect, createServer } from 'node:net'
import { type TestContext, test } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { MemoryBudget } from '@etcd-ts/grpc'
import { failingBarrier } from '../../common/log/testing/failing-barrier.ts'
import type { Exchange } from './exchange.ts'
import { createHttpServer, serveByNode } from './node-server.ts'
import { GatewayWebSockets } from './websocket-exchange.ts'

const HANDSHAKE =
  'GET / HTTP/1.1\r\nHost: h\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n' +
  'Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n'
const [TEXT, UNFINISHED_TEXT, CONTINUATION, PING, PONG] = [0x81, 0x01, 0x00, 0x89, 0x8a]

/** A short client frame with a mask of zeros. */
const frame = (firstByte: number, text = ''): Buffer =>
  Buffer.concat([Buffer.of(firstByte, 0x80 | text.length, 0, 0, 0, 0), Buffer.from(text)])

/** Opens a WebSocket for one request. `send` waits until the server has read the bytes. */
async function open(t: TestContext, serve = (exchange: Exchange): void => exchange.readOne(() => undefined)) {
  const budget = new MemoryBudget(Infinity)
  const limits = { requestBytesMax: 1000, stallTimeoutMs: 60_000 }
  const webSockets = new GatewayWebSockets(limits, failingBarrier)
  const http = createHttpServer(
    () => assert.fail(),
    { barrier: failingBarrier, budget },
    {
      accepts: () => true,
      handle: (request, head) => webSockets.accept(request, head, serve),
    },
  )
  let unreadBytes = 0
  let accepted: Socket | undefined
  const server = createServer((socket) => {
    accepted = socket
    serveByNode(http, socket)
    socket.on('data', ({ length }: Buffer) => (unreadBytes -= length))
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1').setNoDelay()
  t.after(() => {
    socket.destroy()
    webSockets.close()
    http.close()
    server.close()
  })
  const isRead = (): boolean => unreadBytes === 0
  const send = async (bytes: Buffer): Promise<void> => {
    unreadBytes += bytes.length
    socket.write(bytes)
    while (!isRead()) await nextTurn()
  }
  await send(Buffer.from(HANDSHAKE))
  return { budget, send, socket, accepted: accepted! }
}

void test('control frames leave no charge, however they are split', async (t) => {
  const { budget, send } = await open(t)
  await send(frame(TEXT, '{}'))
  const idleBytes = budget.usedBytes
  for (let i = 0; i < 10; i++) for (const byte of frame(PONG, 'alive')) await send(Buffer.of(byte))
  assert.equal(budget.usedBytes, idleBytes)
})

void test('control frames do not release the chunks of an unfinished message', async (t) => {
  const { budget, send } = await open(t)
  const idleBytes = budget.usedBytes
  await send(frame(UNFINISHED_TEXT, '{'))
  const chunk = Buffer.concat([frame(CONTINUATION, ' '), ...Array.from({ length: 1000 }, () => frame(PONG))])
  for (let i = 0; i < 10; i++) await send(chunk)
  assert.ok(budget.usedBytes > idleBytes + 10 * chunk.length)
})

void test('a client that pings without reading stays connected, holds little, and gets its last pong', async (t) => {
  let exchange: Exchange | undefined
  const { send, socket, accepted } = await open(t, (opened) => (exchange = opened))
  exchange!.write('a'.repeat(16 * 1024 * 1024), [])
  const backlogBytes = accepted.writableLength
  await send(
    Buffer.concat([...Array.from({ length: 10_000 }, () => frame(PING, 'ping')), frame(PING, 'last')]),
  )
  assert.ok(!accepted.destroyed && accepted.writableLength < backlogBytes + 1024)
  let tail = ''
  for await (const chunk of socket) if ((tail = (tail + String(chunk)).slice(-4)) === 'last') break
  assert.equal(tail, 'last')
})

void test("a call that ends while it is paused goes on to read the client's close frame", async (t) => {
  let paused: Exchange | undefined
  const { send, accepted } = await open(t, (exchange) => {
    paused = exchange
    const unexpected = (): void => assert.fail()
    exchange.readAll({
      paused: true,
      ended: false,
      onValue: unexpected,
      onEnd: unexpected,
      onTooLarge: unexpected,
    })
  })
  await send(frame(TEXT, '{}'))
  while (!accepted.isPaused()) await nextTurn()
  paused!.end({ status: 200, body: '' })
  assert.equal(accepted.isPaused(), false)
})
