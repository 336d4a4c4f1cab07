import assert from 'node:assert/strict'
import { type Server as HttpServer, createServer as createHttpServer } from 'node:http'
import { type AddressInfo, type Server, type Socket, connect, createServer } from 'node:net'
import { type TestContext, test } from 'node:test'
import { MemoryBudget } from '@etcd-ts/grpc'
import { once } from 'node:events'
import { systemClock } from '@etcd-ts/platform'
import { failingBarrier } from '../../common/log/testing/failing-barrier.ts'
import { collectBody } from './whole-body.ts'
import type { HttpRequest, HttpResponse } from './messages.ts'
import { PlainServer } from './plain-server.ts'
import { cancelOnHalfClose } from './responses.ts'

type Handler = (request: HttpRequest, response: HttpResponse) => void

const IDLE_MS = 60_000

interface World {
  readonly plain: PlainServer
  readonly budget: MemoryBudget
  open(): Promise<Client>
}

/** Serves `/plain` with `handle`. All other paths reach node:http, which identifies itself in the response. */
async function openWorld(t: TestContext, handle: Handler, idleTimeoutMs = IDLE_MS): Promise<World> {
  const fallback: HttpServer = createHttpServer((request, response) => {
    const chunks: Buffer[] = []
    request.on('data', (chunk: Buffer) => chunks.push(chunk))
    request.on('end', () => response.end(`node ${request.url} ${Buffer.concat(chunks).toString()}\n`))
  })
  const budget = new MemoryBudget(Infinity)
  const plain = new PlainServer({
    prefix: '/plain',
    handle,
    fallback,
    idleTimeoutMs,
    clock: systemClock,
    barrier: failingBarrier,
    budget,
  })
  const server: Server = createServer({ allowHalfOpen: true }, (socket) => plain.serve(socket))
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.after(() => {
    server.close()
    plain.closeAll()
    fallback.closeAllConnections()
  })
  const { port } = server.address() as AddressInfo
  return {
    plain,
    budget,
    open: async () => {
      const socket = connect(port, '127.0.0.1')
      t.after(() => socket.destroy())
      await once(socket, 'connect')
      return new Client(socket)
    },
  }
}

/** A raw connection that records what it receives. */
class Client {
  readonly socket: Socket
  received = ''
  isEnded = false
  #onChange: () => void = () => undefined

  constructor(socket: Socket) {
    this.socket = socket
    socket.on('data', (chunk: Buffer) => {
      this.received += chunk.toString()
      this.#onChange()
    })
    const ended = (): void => {
      this.isEnded = true
      this.#onChange()
    }
    socket.on('end', ended)
    socket.on('error', ended)
  }

  send(text: string): void {
    this.socket.write(text)
  }

  /** Waits until the received text satisfies `isDone`. */
  async until(isDone: (received: string) => boolean): Promise<string> {
    while (!isDone(this.received) && !this.isEnded)
      await new Promise<void>((resolve) => (this.#onChange = resolve))
    return this.received
  }

  async ended(): Promise<string> {
    return this.until(() => false)
  }
}

function request(path: string, { method = 'GET', fields = '', body = '' } = {}): string {
  const length = body === '' ? '' : `Content-Length: ${body.length}\r\n`
  return `${method} ${path} HTTP/1.1\r\nHost: a\r\n${fields}${length}\r\n${body}`
}

/** Holds responses open, so that a test can complete them later. */
class Asked {
  readonly #responses: HttpResponse[] = []
  #onAsked: () => void = () => undefined

  readonly handle: Handler = (_, response) => {
    this.#responses.push(response)
    this.#onAsked()
  }

  get count(): number {
    return this.#responses.length
  }

  /** Waits for request `number` (1-based), and returns its response. */
  async response(number: number): Promise<HttpResponse> {
    while (this.#responses.length < number) await new Promise<void>((resolve) => (this.#onAsked = resolve))
    return this.#responses[number - 1]!
  }
}

/** Echoes the request. */
const echo: Handler = (asked, response) => {
  collectBody(asked, 1000, (body) => {
    response.setHeader('X-Method', asked.method ?? '')
    response.end(`plain ${asked.url} ${String(body)}\n`)
  })
}

void test('a request is answered in one piece, with its length and the date', async (t) => {
  const client = await (await openWorld(t, echo)).open()
  client.send(request('/plain/a', { method: 'PUT', body: 'value=é' }).replace('7', '8'))
  const answer = await client.until((text) => text.endsWith('\n'))
  assert.match(
    answer,
    /^HTTP\/1\.1 200 OK\r\nX-Method: PUT\r\nContent-Length: 24\r\nDate: \w{3}, \d\d \w{3} \d{4} [\d:]{8} GMT\r\n\r\nplain \/plain\/a value=é\n$/,
  )
})

void test('an answer to HEAD has the length of the body, and no body', async (t) => {
  const client = await (await openWorld(t, echo)).open()
  client.send(request('/plain/a', { method: 'HEAD' }) + request('/plain/b'))
  const answer = await client.until((text) => text.endsWith('\n'))
  const [head, next] = answer.split('\r\n\r\n')
  assert.match(head ?? '', /Content-Length: 16/)
  assert.match(next ?? '', /^HTTP\/1\.1 200 OK/)
})

void test('requests in one packet are answered one after another', async (t) => {
  const asked = new Asked()
  const client = await (await openWorld(t, asked.handle)).open()
  client.send(request('/plain/1') + request('/plain/2') + request('/plain/3'))
  for (const number of [1, 2, 3]) {
    const response = await asked.response(number)
    assert.equal(asked.count, number)
    response.end(`answer ${number}\n`)
    await client.until((text) => text.endsWith(`answer ${number}\n`))
  }
})

void test('a request that comes byte by byte is answered, be it by node:http', async (t) => {
  const client = await (await openWorld(t, echo)).open()
  client.socket.setNoDelay(true)
  for (const byte of request('/plain/a', { method: 'PUT', body: 'value=1' })) {
    client.send(byte)
    await new Promise((resolve) => setImmediate(resolve))
  }
  assert.match(
    await client.until((text) => text.endsWith('\n')),
    /\r\n\r\n(node|plain) \/plain\/a value=1\n$/,
  )
})

void test('a body that comes after its head is waited for', async (t) => {
  const client = await (await openWorld(t, echo)).open()
  const text = request('/plain/a', { method: 'PUT', body: 'value=12' })
  client.send(text.slice(0, -3))
  await new Promise((resolve) => setImmediate(resolve))
  client.send(text.slice(-3))
  assert.match(await client.until((received) => received.endsWith('\n')), /plain \/plain\/a value=12\n$/)
})

void test('a request of another kind takes the connection to node:http, with what follows', async (t) => {
  const client = await (await openWorld(t, echo)).open()
  const chunked =
    'PUT /plain/2 HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n'
  client.send(request('/plain/1') + chunked + request('/plain/3') + request('/other'))
  const answers = await client.until((text) => text.includes('/other'))
  assert.match(answers, /plain \/plain\/1[^]*node \/plain\/2 abc\n[^]*node \/plain\/3 \n[^]*node \/other \n/)
})

void test('an answer without a length goes in chunks, and its reader can be too slow', async (t) => {
  const asked = new Asked()
  const client = await (await openWorld(t, asked.handle)).open()
  client.socket.pause()
  client.send(request('/plain/a') + request('/plain/b'))
  const first = await asked.response(1)
  first.flushHeaders()
  let chunks = 1
  while (first.write('x'.repeat(100_000))) chunks++
  assert.equal(first.writableNeedDrain, true)
  const drained = new Promise<void>((resolve) => first.once('drain', resolve))
  client.socket.resume()
  await drained
  first.end('last\n')
  const text = await client.until((received) => received.endsWith('0\r\n\r\n'))
  assert.equal(text.split('186a0\r\n').length - 1, chunks)
  assert.match(text, /Transfer-Encoding: chunked\r\n\r\n186a0\r\nx+\r\n[^]*5\r\nlast\n\r\n0\r\n\r\n$/)
  assert.notEqual(await asked.response(2), first)
})

void test('a handler learns that its client has gone', async (t) => {
  const asked = new Asked()
  const client = await (await openWorld(t, asked.handle)).open()
  client.send(request('/plain/a'))
  const response = await asked.response(1)
  const gone = new Promise<void>((resolve) => response.on('close', resolve))
  client.socket.resetAndDestroy()
  await gone
})

void test('a client that ends its side still gets its answer, and no endless one', async (t) => {
  const asked = new Asked()
  const world = await openWorld(t, asked.handle)
  const [answered, endless] = [await world.open(), await world.open()]
  answered.send(request('/plain/a'))
  const response = await asked.response(1)
  endless.send(request('/plain/b'))
  const events = await asked.response(2)
  events.flushHeaders()
  cancelOnHalfClose(events)
  await endless.until((text) => text.includes('chunked'))
  endless.socket.end()
  await endless.ended()
  answered.socket.end()
  response.end('answer\n')
  assert.match(await answered.ended(), /answer\n$/)
})

void test('a response that is not flushed yet survives the half-close of its client', async (t) => {
  const world = await openWorld(t, ({ socket }, response) => {
    socket.prependOnceListener('end', () => response.end('answer\n'))
  })
  const client = await world.open()
  client.socket.end(request('/plain/a'))
  assert.match(await client.ended(), /answer\n$/)
})

void test('a connection that is quiet between two requests is closed', async (t) => {
  const client = await (await openWorld(t, echo, 50)).open()
  client.send(request('/plain/a'))
  assert.match(await client.ended(), /plain \/plain\/a/)
})

void test('at the end, connections that wait are closed at once, others with their answer', async (t) => {
  const asked = new Asked()
  const world = await openWorld(t, asked.handle)
  const [idle, busy] = [await world.open(), await world.open()]
  busy.send(request('/plain/a') + request('/plain/b'))
  const response = await asked.response(1)
  world.plain.closeIdle()
  await idle.ended()
  response.end('answer\n')
  assert.match(await busy.ended(), /answer\n$/)
  assert.equal(asked.count, 1)
})

void test('pipelined requests are charged, and read no faster than they are served', async (t) => {
  const asked = new Asked()
  const world = await openWorld(t, asked.handle)
  const client = await world.open()
  client.send(request('/plain/a').repeat(100_000))
  for (let number = 1; number <= 30; number++) {
    ;(await asked.response(number)).end('.')
    await client.until((text) => text.split('HTTP/1.1').length > number)
  }
  ;(await asked.response(31)).end('.')
  const { usedBytes } = world.budget
  assert.ok(usedBytes > 64 * 1024 && usedBytes < 256 * 1024, `${usedBytes} bytes`)
})
