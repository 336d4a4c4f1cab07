import assert from 'node:assert/strict'
import { getEventListeners, once } from 'node:events'
import { type RequestListener, type ServerResponse, createServer } from 'node:http'
import { type Server, Socket, connect, createServer as createTcpServer } from 'node:net'
import test from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { SimClock, systemNetwork } from '@etcd-ts/platform'
import { type Scope, freeAfter, makeTempDir } from '@etcd-ts/testkit'
import { cancelledBy } from '../../consensus/membership/peer-http.ts'
import { systemPeerHttp } from './system-peer-http.ts'

async function serve(scope: Scope, handle: RequestListener, socketFile?: string): Promise<string> {
  const server = createServer(handle)
  await new Promise<void>((resolve) => server.listen(socketFile ?? 0, resolve))
  freeAfter(scope, () => {
    server.closeAllConnections()
    server.close()
  })
  return urlOf(server)
}

function urlOf(server: Server): string {
  const address = server.address()
  return typeof address === 'object' && address !== null ? `http://127.0.0.1:${address.port}` : ''
}

const http = systemPeerHttp(undefined)

void test('a request carries method, headers and body, and returns the complete response', async (context) => {
  const url = await serve(context, (request, response) => {
    request.setEncoding('utf8')
    let body = ''
    request.on('data', (chunk: string) => (body += chunk))
    request.on('end', () => {
      response.writeHead(418, { 'X-Etcd-Cluster-ID': 'abc' })
      response.end(
        `${request.method} ${request.url} ${String(request.headers['x-asked'])} ${request.headers['content-length']} ${body}`,
      )
    })
  })
  const answer = await http.request({
    url: `${url}/members/hashkv?x=1`,
    headers: { 'X-Asked': 'yes' },
    body: Buffer.from('{}'),
    timeoutMs: 60_000,
  })
  assert.equal(answer.status, 418)
  assert.equal(answer.headers['x-etcd-cluster-id'], 'abc')
  assert.equal(answer.body.toString(), 'GET /members/hashkv?x=1 yes 2 {}')

  const post = await http.request({ url: `${url}/members/promote/1`, method: 'POST', timeoutMs: 60_000 })
  assert.equal(post.body.toString(), 'POST /members/promote/1 undefined 0 ')
})

void test('a pooled connection is reused, and redialed after it breaks', async (context) => {
  const ports: (number | undefined)[] = []
  const url = await serve(context, (request, response) => {
    ports.push(request.socket.remotePort)
    response.end('yes', () => {
      if (ports.length === 2) request.socket.destroy()
    })
  })
  for (let i = 0; i < 3; i++) {
    const answer = await http.request({
      url: `${url}/leases`,
      method: 'POST',
      body: Buffer.from('a'),
      timeoutMs: 60_000,
      keepsConnection: true,
    })
    assert.equal(answer.body.toString(), 'yes')
    await new Promise((resolve) => {
      setTimeout(resolve, 20)
    })
  }
  assert.equal(ports[1], ports[0])
  assert.notEqual(ports[2], ports[0])
})

void test('a redirect is not followed', async (context) => {
  const url = await serve(context, (_, response) => {
    response.writeHead(302, { Location: 'http://127.0.0.1:1/' })
    response.end()
  })
  assert.equal((await http.request({ url: `${url}/members`, timeoutMs: 60_000 })).status, 302)
})

void test('an unbounded response fails', async (context) => {
  const url = await serve(context, (_, response) => {
    const more = (): void => {
      while (response.write(Buffer.alloc(1 << 20)));
      response.once('drain', more)
    }
    more()
  })
  await assert.rejects(http.request({ url: `${url}/`, timeoutMs: 10_000 }), /too large/)
})

void test('a truncated response fails', async (context) => {
  const url = await serve(context, (_, response) => {
    response.writeHead(200, { 'Content-Length': 10 })
    response.write('12345', () => response.destroy())
  })
  await assert.rejects(http.request({ url: `${url}/`, timeoutMs: 60_000 }), /aborted|hang up/)
})

void test('a server that says nothing, nonsense, or is not there fails', async (context) => {
  const server = createTcpServer((socket) => {
    socket.on('error', () => socket.destroy())
    socket.once('data', (data) => {
      if (data.toString().includes('/nonsense')) socket.end('SSH-2.0-OpenSSH\r\n')
    })
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  freeAfter(context, () => void server.close())
  const url = urlOf(server)
  await assert.rejects(http.request({ url: `${url}/silence`, timeoutMs: 50 }), /no response within 50 ms/)
  await assert.rejects(http.request({ url: `${url}/nonsense`, timeoutMs: 60_000 }), /Parse Error/)
  await assert.rejects(http.request({ url: 'http://127.0.0.1:1/', timeoutMs: 60_000 }), /ECONNREFUSED/)
  await assert.rejects(http.request({ url: 'ftp://127.0.0.1:1/', timeoutMs: 60_000 }), /invalid peer URL/)
})

void test('a unix URL is the socket file of that name', async (context) => {
  const before = process.cwd()
  process.chdir(makeTempDir(context, 'unix'))
  try {
    // The absolute path may be too long for a socket.
    await serve(context, (request, response) => response.end(request.headers.host), 'a:1')
    const answer = await http.request({ url: 'unix://a:1/version', timeoutMs: 60_000 })
    assert.equal(answer.body.toString(), 'a:1')
  } finally {
    process.chdir(before)
  }
})

void test('a default signal cancels one-off requests, and pooled ones do not listen to it', async (context) => {
  const request = { url: await serve(context, (_, response) => response.end()), timeoutMs: 60_000 }
  const stopping = new AbortController()
  const client = cancelledBy(stopping.signal, http)
  const pooled = client.request({ ...request, keepsConnection: true })
  assert.deepEqual(getEventListeners(stopping.signal, 'abort'), [])
  await pooled
  const oneOff = client.request(request)
  stopping.abort()
  await assert.rejects(oneOff, { name: 'AbortError' })
})

void test('a dial that hangs fails in seconds, although the response may take minutes', async () => {
  const clock = new SimClock()
  const hanging = { ...systemNetwork, connect: () => connect({ host: 'peer', port: 1, lookup() {} }) }
  const request = systemPeerHttp(undefined, clock, undefined, hanging).request({
    url: 'http://peer:1',
    timeoutMs: 600_000,
  })
  const failedAtMs = request.catch(() => clock.monotonicMs())
  for (let second = 0; second < 610; second++) await clock.advance(1000)
  assert.ok(Number(await failedAtMs) < 15_000)
})

for (const keepsConnection of [false, true])
  for (const isComplete of [true, false])
    void test(`a slow ${keepsConnection ? 'pooled' : 'one-off'} request ${isComplete ? 'outlasts its timeout' : 'fails when it stalls'}`, async (context) => {
      let response: ServerResponse | undefined
      const url = await serve(context, (_, served) => (response = served))
      const clock = new SimClock()
      const socket = new Socket()
      let resolveName = (): void => undefined
      const distant = {
        ...systemNetwork,
        connect: () =>
          socket.connect({
            host: 'peer',
            port: Number(new URL(url).port),
            family: 4,
            autoSelectFamily: false,
            lookup: (_name, _options, found) => (resolveName = () => found(null, '127.0.0.1', 4)),
          }),
      }
      const outcome = systemPeerHttp(undefined, clock, undefined, distant)
        .request({ url, timeoutMs: 1000, keepsConnection })
        .then(({ body }) => body.toString(), String)
      for (const [event, step] of [
        ['connect', () => resolveName()],
        ['secureConnect', () => socket.emit('secureConnect')],
        ['data', () => response!.flushHeaders()],
        ['data', () => response!.write('slow')],
        ['data', () => response!.write('ly')],
      ] as const) {
        await nextTurn()
        await clock.advance(900)
        assert.ok(!socket.destroyed, `timed out before ${event}`)
        const happened = once(socket, event)
        step()
        await happened
        while (response === undefined) await nextTurn()
      }
      await nextTurn()
      if (isComplete) response!.end()
      else await clock.advance(2000)
      assert.match(await outcome, isComplete ? /^slowly$/ : /no response within 1000 ms/)
    })

for (const status of [400, 404, 412, 500])
  void test(`a pooled connection that keeps getting ${status} is dialled again`, async (context) => {
    const wrong = await serve(context, (_, response) => response.writeHead(status).end())
    const right = await serve(context, (_, response) => response.end())
    const urls = [wrong, right]
    const clock = new SimClock()
    const moving = {
      ...systemNetwork,
      connect: () => connect(Number(new URL(urls.shift()!).port), '127.0.0.1'),
    }
    const client = systemPeerHttp(undefined, clock, undefined, moving)
    const request = { url: 'http://leader:1/leases', timeoutMs: 60_000, keepsConnection: true }
    assert.equal((await client.request(request)).status, status)
    await clock.advance(2000)
    await client.request(request)
    assert.equal((await client.request(request)).status, 200)
  })
