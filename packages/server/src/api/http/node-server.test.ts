import assert from 'node:assert/strict'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { type Socket, connect } from 'node:net'
import { type TestContext, test } from 'node:test'
import { MemoryBudget } from '@etcd-ts/grpc'
import { Barrier, messageOf } from '@etcd-ts/platform'
import { until } from '@etcd-ts/testkit'
import { parseUrl } from '../../common/config/index.ts'
import { Listener } from '../../transport/listen/listener.ts'
import { createHttpServer, serveByNode } from './node-server.ts'
import { cancelOnHalfClose } from './responses.ts'
import { collectBody } from './whole-body.ts'

const MEBIBYTE = 1024 * 1024

async function start(t: TestContext, handle: (request: IncomingMessage, response: ServerResponse) => void) {
  const reported: string[] = []
  const barrier = new Barrier((error) => reported.push(messageOf(error)))
  const budget = new MemoryBudget(4 * MEBIBYTE)
  const server = createHttpServer(handle, { barrier, budget })
  const listener = await Listener.open(parseUrl('http://127.0.0.1:0'))
  listener.barrier = barrier
  listener.serve((socket) => serveByNode(server, socket))
  const sockets: Socket[] = []
  t.after(async () => {
    for (const socket of sockets) socket.destroy()
    listener.close()
    server.close()
    server.closeAllConnections()
    await until(() => budget.usedBytes === 0)
  })
  const send = (text: string): Socket => {
    const socket = connect(listener.boundUrl.port, '127.0.0.1').on('error', () => undefined)
    sockets.push(socket)
    socket.write(text)
    return socket
  }
  return { reported, budget, send, url: listener.boundUrl.text }
}

const get = (path: string): string => `GET ${path} HTTP/1.1\r\nHost: h\r\n\r\n`

const fail = (): never => assert.fail('planted')

for (const [where, handle] of Object.entries<Parameters<typeof start>[1]>({
  'the handler': fail,
  'a listener of the request': (request) => request.on('end', fail).resume(),
})) {
  void test(`an exception in ${where} fails one request`, async (t) => {
    const { reported, url } = await start(t, handle)
    for (const _ of [1, 2]) assert.equal((await fetch(url, { method: 'POST', body: 'a' })).status, 500)
    assert.deepEqual(reported, ['planted', 'planted'])
  })
}

void test('an exception in a listener of the socket closes one connection', async (t) => {
  const { reported, send } = await start(t, ({ socket }) => socket.on('data', fail))
  const socket = send(get('/'))
  const writing = setInterval(() => socket.write(get('/')), 1)
  await new Promise((resolve) => socket.resume().on('close', resolve))
  clearInterval(writing)
  assert.deepEqual(new Set(reported), new Set(['planted']))
})

void test('pipelined requests start one at a time, and each that has started is closed', async (t) => {
  const open = new Map<string, ServerResponse>()
  const { send } = await start(t, ({ url = '' }, response) => {
    cancelOnHalfClose(response)
    open.set(
      url,
      response.on('close', () => open.delete(url)),
    )
  })
  const socket = send(get('/1') + get('/2') + get('/3'))
  await until(() => open.size > 0)
  assert.deepEqual([...open.keys()], ['/1'])
  open.get('/1')!.end()
  await until(() => !open.has('/1'))
  assert.deepEqual([...open.keys()], ['/2'])
  socket.destroy()
  await until(() => open.size === 0)
})

void test('a connection that is kept alive holds no more after many requests', async (t) => {
  let served = 0
  const { budget, send } = await start(t, (request, response) =>
    collectBody(request, MEBIBYTE, () => response.on('close', () => served++).end()),
  )
  const socket = send(get('/')).resume()
  await until(() => served === 1)
  const idleBytes = budget.usedBytes
  socket.write(`POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 20000\r\n\r\n${'a'.repeat(20_000)}`.repeat(50))
  await until(() => served === 51)
  assert.equal(budget.usedBytes, idleBytes)
})

void test('unfinished headers stay charged when the request before them ends', async (t) => {
  const responses: ServerResponse[] = []
  const { budget, send } = await start(t, (_, response) => responses.push(response))
  send(`${get('/')}GET / HTTP/1.1\r\nA: ${'a'.repeat(900_000)}`)
  await until(() => budget.usedBytes > 900_000)
  await new Promise((resolve) => responses[0]!.on('close', resolve).end())
  assert.ok(budget.usedBytes > 700_000, `${budget.usedBytes} bytes`)
})

for (const [what, text] of Object.entries({
  'unfinished headers': `GET / HTTP/1.1\r\nHost: h\r\nA: ${'a'.repeat(900_000)}`,
  'unfinished bodies': `POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 1000000\r\n\r\n${'a'.repeat(900_000)}`,
  'pipelined requests': get('/wait').repeat(200),
  'unread responses': get('/large'),
})) {
  void test(`${what} of all connections share the budget`, async (t) => {
    const large = Buffer.alloc(32 * MEBIBYTE)
    const { budget, send, url } = await start(t, (request, response) => {
      if (request.url === '/large') response.end(large)
      else if (request.url !== '/wait') collectBody(request, MEBIBYTE, () => response.end())
    })
    for (let i = 0; i < 10; i++) send(text)
    await until(() => budget.evictions >= 5)
    assert.ok(budget.usedBytes <= budget.limitBytes)
    assert.equal((await fetch(url, { headers: { connection: 'close' } })).status, 200)
  })
}
