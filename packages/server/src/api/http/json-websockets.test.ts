import assert from 'node:assert/strict'
import { once } from 'node:events'
import type { Server } from 'node:http'
import { type AddressInfo, type Socket, connect } from 'node:net'
import { after, before, describe, test } from 'node:test'
import { ApiError, etcdserverpb } from '@etcd-ts/api'
import { type CancelReason, type Metadata, type Method, type StreamCall, writeChunked } from '@etcd-ts/grpc'
import { WebSocket } from 'ws'
import { BrowserGuard } from '../../member/frontend/browser-guard.ts'
import { createHttpServer } from './node-server.ts'
import { clientHttpHandler, clientWebSockets } from '../../member/frontend/client-http.ts'
import { JsonGateway } from './json-gateway.ts'
import { failingBarrier } from '../../common/log/testing/failing-barrier.ts'

const { KVService, LeaseService, MaintenanceService } = etcdserverpb
const STALL_TIMEOUT_MS = 300

/** The service handlers, which each test replaces. */
let keepAlive: (call: StreamCall) => void
let snapshot: (call: StreamCall) => void
let seen: Metadata | undefined

const services = new Map<string, Method>([
  [
    KVService.Put.path,
    {
      kind: 'unary',
      handle: (call, bytes) => {
        seen = call.metadata
        const { key } = etcdserverpb.PutRequest.decode(bytes)
        if (key.length === 0) call.fail(new ApiError('emptyKey'))
        else call.respond(etcdserverpb.PutResponse.encode({ prevKv: { key } }))
      },
    },
  ],
  [LeaseService.LeaseKeepAlive.path, { kind: 'stream', handle: (call) => keepAlive(call) }],
  [MaintenanceService.Snapshot.path, { kind: 'stream', handle: (call) => snapshot(call) }],
])

const answerAll = (call: StreamCall): void => {
  call.onMessage = (bytes) => {
    const { ID } = etcdserverpb.LeaseKeepAliveRequest.decode(bytes)
    call.write(etcdserverpb.LeaseKeepAliveResponse.encode({ ID, TTL: 5n }))
  }
}
const renewed = (id: number): string => `{"result":{"ID":"${id}","TTL":"5"}}`

let gateway: JsonGateway
let server: Server
let port: number

before(async () => {
  gateway = new JsonGateway(services, {
    barrier: failingBarrier,
    maxConcurrentCalls: 100,
    maxRequestMessageBytes: 1000,
    stallTimeoutMs: STALL_TIMEOUT_MS,
  })
  const parts = {
    member: { cluster: { version: '3.5.0' }, storageVersion: { current: '3.5.0' } } as never,
    metrics: () => Promise.reject(new Error('not asked for')),
    gateway,
    v2: undefined,
    console: false,
    trustsCertificates: false,
    browsers: new BrowserGuard({ hostWhitelist: ['127.0.0.1'], cors: ['*'] }, () => []),
  }
  server = createHttpServer(
    clientHttpHandler(parts, failingBarrier),
    { barrier: failingBarrier },
    clientWebSockets(parts),
  )
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  port = (server.address() as AddressInfo).port
})

after(() => {
  gateway.close()
  server.closeAllConnections()
  server.close()
})

/** A WebSocket client that records what it receives. */
class Client {
  readonly webSocket: WebSocket
  readonly told: string[] = []
  readonly closed: Promise<number>
  #onTold = (): void => undefined

  constructor(path: string, protocols: string[] = [], headers: Readonly<Record<string, string>> = {}) {
    this.webSocket = new WebSocket(`ws://127.0.0.1:${port}${path}`, protocols, { headers })
    this.webSocket.on('message', (data, isBinary) => {
      assert.equal(isBinary, false)
      this.told.push((data as Buffer).toString())
      this.#onTold()
    })
    this.closed = new Promise((resolve, reject) => {
      this.webSocket.on('close', (code) => resolve(code))
      this.webSocket.on('error', reject)
    })
    this.closed.catch(() => undefined) // some tests do not ask
  }

  async send(...messages: (string | Buffer)[]): Promise<void> {
    if (this.webSocket.readyState === WebSocket.CONNECTING) await once(this.webSocket, 'open')
    for (const message of messages) this.webSocket.send(message)
  }

  async count(count: number): Promise<void> {
    while (this.told.length < count) await new Promise<void>((resolve) => (this.#onTold = resolve))
  }
}

void test('a large message of a stream is one message, and what follows it waits', async () => {
  const { LeaseKeepAliveResponse } = etcdserverpb
  keepAlive = (call) => {
    const pieces = [{ ID: 1n }, { TTL: 5n }].map((part) => LeaseKeepAliveResponse.encode(part))
    // An unknown field makes the message large, because a small one does not pause the service.
    pieces.push(...Array.from({ length: 400 }, () => Uint8Array.of(0x7a, 100, ...new Uint8Array(100))))
    writeChunked(call, pieces)
    call.write(LeaseKeepAliveResponse.encode({ ID: 2n, TTL: 5n }))
    call.onDrain = () => {
      writeChunked(call, pieces)
      call.end()
    }
  }
  const client = new Client('/v3/lease/keepalive')
  await client.send('{}')
  assert.equal(await client.closed, 1000)
  assert.deepEqual(client.told, [1, 2, 1].map(renewed))
})

void describe('one request, one answer', () => {
  for (const [name, message] of [
    ['a put', '{"key":"Zm9v"}'],
    ['as bytes', Buffer.from('{"key":"Zm9v"}')],
    ['of several', '{"key":"Zm9v"}{"key":"YmFy"}'],
  ] as const) {
    void test(name, async () => {
      const client = new Client('/v3/kv/put')
      await client.send('', message, '{"key":"YmFy"}')
      assert.equal(await client.closed, 1000)
      assert.deepEqual(client.told, ['{"prev_kv":{"key":"Zm9v"}}'])
    })
  }

  for (const [name, path, message, answer] of [
    [
      'an error',
      '/v3/kv/put',
      '{}',
      '{"error":"etcdserver: key is not provided","code":3,"message":"etcdserver: key is not provided"}',
    ],
    [
      'what is not JSON',
      '/v3/kv/put',
      '{"key"',
      '{"error":"unexpected EOF","code":3,"message":"unexpected EOF"}',
    ],
    ['a path of etcd 3.3', '/v3beta/kv/put', '{"key":"Zm9v"}', '{"prev_kv":{"key":"Zm9v"}}'],
    ['an unknown path', '/v3/kv/get', '', '{"error":"Not Found","code":5,"message":"Not Found"}'],
  ] as const) {
    void test(name, async () => {
      const client = new Client(path)
      await client.send(message)
      assert.equal(await client.closed, 1000)
      assert.deepEqual(client.told, [answer])
    })
  }
})

void describe('who asks', () => {
  for (const [name, protocols, headers, authorization, protocol] of [
    ['nobody', [], {}, undefined, ''],
    ['a token as the name of a protocol', ['Bearer', 'abc.123'], {}, 'Bearer abc.123', 'Bearer'],
    ['a token as a cookie', [], { Cookie: 'a=b; token=def.456' }, 'Bearer def.456', ''],
    ['an empty cookie', [], { Cookie: 'token=' }, undefined, ''],
    ['a cookie that ends with a space', [], { Cookie: 'token=def.456 ; a=b' }, 'Bearer def.456', ''],
    ['a header that etcd does not look at', [], { Authorization: 'ghi.789' }, undefined, ''],
  ] as const) {
    void test(name, async () => {
      const client = new Client('/v3/kv/put', [...protocols], { Origin: 'http://page', ...headers })
      await client.send('{"key":"Zm9v"}')
      await client.closed
      assert.equal(client.webSocket.protocol, protocol)
      assert.equal(seen?.get('authorization'), authorization)
      assert.equal(seen?.get('grpcgateway-origin'), 'http://page')
    })
  }
})

void describe('a stream', () => {
  const path = '/v3/lease/keepalive'

  void test('of requests, in as many messages as the client likes', async () => {
    keepAlive = answerAll
    const client = new Client(path)
    await client.send('{"ID":1}')
    await client.count(1)
    await client.send('{"ID":"2"}\n{"ID":3}', '{"ID":4}')
    await client.count(4)
    assert.deepEqual(client.told, [1, 2, 3, 4].map(renewed))
    client.webSocket.close()
    await client.closed
  })

  void test('ends at the first message that is no request', async () => {
    let halfClosed = (): void => undefined
    const ended = new Promise<void>((resolve) => (halfClosed = resolve))
    keepAlive = (call) => {
      answerAll(call)
      call.onHalfClose = () => {
        halfClosed()
        call.end()
      }
    }
    const client = new Client(path)
    await client.send('{"ID":1}', '{"ID":x}', '{"ID":3}')
    await ended
    assert.equal(await client.closed, 1000)
    assert.deepEqual(client.told, [renewed(1)])
  })

  void test('that begins with such a message is refused', async () => {
    const client = new Client(path)
    await client.send('7')
    assert.equal(await client.closed, 1000)
    assert.match(client.told.join(), /^\{"error":"json: cannot unmarshal number.*"code":2/)
  })

  void test('that fails has the error as its last message', async () => {
    snapshot = (call) => {
      call.write(etcdserverpb.SnapshotResponse.encode({ remainingBytes: 5 }))
      call.end(new ApiError('noLeader'))
    }
    const client = new Client('/v3/maintenance/snapshot')
    await client.send('{}')
    assert.equal(await client.closed, 1000)
    assert.deepEqual(client.told, [
      '{"result":{"remaining_bytes":"5"}}',
      '{"error":{"grpc_code":14,"http_code":503,"message":"etcdserver: no leader","http_status":"Service Unavailable","code":14}}',
    ])
  })

  void test('ends with its client', async () => {
    const gone = new Promise<CancelReason>((resolve) => {
      keepAlive = (call) => {
        answerAll(call)
        call.onCancel = resolve
      }
    })
    const client = new Client(path)
    await client.send('{"ID":1}')
    await client.count(1)
    client.webSocket.terminate()
    assert.equal(await gone, 'disconnected')
  })

  void test('waits for a service that pauses it', async () => {
    const ids: bigint[] = []
    let paused = (): void => undefined
    let call: StreamCall
    keepAlive = (opened) => {
      call = opened
      opened.onMessage = (bytes) => {
        ids.push(etcdserverpb.LeaseKeepAliveRequest.decode(bytes).ID)
        opened.pause(true)
        paused()
      }
    }
    const client = new Client(path)
    for (let id = 1; id <= 3; id++) {
      const next = new Promise<void>((resolve) => (paused = resolve))
      if (id === 1) await client.send('{"ID":1}', '{"ID":2}{"ID":3}')
      else call!.pause(false)
      await next
      assert.deepEqual(ids, [1n, 2n, 3n].slice(0, id))
    }
    client.webSocket.terminate()
  })

  void test('with a message beyond the limit is cut off', async () => {
    keepAlive = answerAll
    const client = new Client(path)
    await client.send('{"ID":1}', `{"ID":"${'1'.repeat(5000)}"}`)
    assert.equal(await client.closed, 1009)
  })
})

void describe('a client that does not read', () => {
  const large = etcdserverpb.SnapshotResponse.encode({ blob: Buffer.alloc(50_000) })

  /**
   * Makes the service send until it meets backpressure. @returns promises for the backpressure and for the
   * cancellation
   */
  function sendAll(): { full: Promise<StreamCall>; gone: Promise<CancelReason> } {
    let onGone: (reason: CancelReason) => void
    const gone = new Promise<CancelReason>((resolve) => (onGone = resolve))
    const full = new Promise<StreamCall>((resolve) => {
      snapshot = (call) => {
        call.onCancel = onGone
        const send = (): void => {
          while (call.write(large));
          resolve(call)
        }
        // Backpressure is only temporary while the client reads, so keep sending.
        call.onDrain = send
        send()
      }
    })
    return { full, gone }
  }

  function open(head: string): Socket {
    const socket = connect(port, '127.0.0.1')
    socket.on('error', () => undefined) // it is cut off
    socket.pause()
    socket.write(head)
    return socket
  }

  /** A WebSocket frame with an all-zero mask (RFC 6455, 5.2). */
  const frame = '\x81\x82\0\0\0\0{}'

  for (const [name, head] of [
    ['HTTP', 'POST /v3/maintenance/snapshot HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 2\r\n\r\n{}'],
    [
      'WebSocket',
      'GET /v3/maintenance/snapshot HTTP/1.1\r\nHost: 127.0.0.1\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n' +
        'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n\r\n',
    ],
  ] as const) {
    void test(`by ${name} holds up its service, and is cut off`, async () => {
      const { full, gone } = sendAll()
      const socket = open(head)
      if (name === 'WebSocket') socket.write(frame, 'latin1')
      const call = await full
      assert.ok(call.bufferedBytes < 1_000_000)
      assert.equal(await gone, 'disconnected')
      socket.destroy()
    })
  }

  void test('may be quiet as long as nothing waits for it', async () => {
    let call: StreamCall | undefined
    keepAlive = (opened) => {
      call = opened
      answerAll(opened)
    }
    const client = new Client('/v3/lease/keepalive')
    await client.send('{"ID":1}')
    await client.count(1)
    const silent = new Client('/v3/lease/keepalive')
    // This client never sent a request.
    assert.equal(await silent.closed, 1006)
    assert.equal(call?.ended, false)
    await client.send('{"ID":2}')
    await client.count(2)
    client.webSocket.terminate()
  })
})

void describe('other requests for another protocol', () => {
  async function ask(...lines: string[]): Promise<string> {
    const socket = connect(port, '127.0.0.1')
    socket.setEncoding('latin1')
    socket.write(lines.join('\r\n'))
    let text = ''
    socket.on('data', (chunk) => (text += String(chunk)))
    await once(socket, 'close')
    return text
  }

  void test('are answered as if they had not asked', async () => {
    const h2c = ['Connection: Upgrade, HTTP2-Settings', 'Upgrade: h2c', 'HTTP2-Settings: AAMAAABk']
    const body = '{"key":"Zm9v"}'
    const post = await ask(
      'POST /v3/kv/put HTTP/1.1',
      'Host: 127.0.0.1',
      ...h2c,
      `Content-Length: ${body.length + 2}`,
      '',
      body,
      // A second request on the same connection.
      'GET /version HTTP/1.1',
      'Host: 127.0.0.1',
      'Connection: close',
      '',
      '',
    )
    assert.equal(post.match(/HTTP\/1.1 \d+/g)?.join(), 'HTTP/1.1 200,HTTP/1.1 200')
    assert.match(post, /\{"prev_kv":\{"key":"Zm9v"\}\}/)
  })

  void test('of other hosts are refused', async () => {
    const answer = await ask(
      'GET /v3/watch HTTP/1.1',
      'Host: example.com',
      'Upgrade: websocket',
      'Connection: Upgrade',
      'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==',
      'Sec-WebSocket-Version: 13',
      '',
      'GET / HTTP/1.1\r\nHost: example.com\r\nConnection: close\r\n\r\n',
    )
    assert.match(answer, /^HTTP\/1.1 421 [^]*\r\n\r\n\netcd received your request, but the Host header was /)
  })

  void test('that are no proper ones for a WebSocket', async () => {
    const rest = ['Host: 127.0.0.1', 'Upgrade: websocket', 'Connection: Upgrade', '', '']
    const withoutKey = await ask('GET /v3/watch HTTP/1.1', ...rest)
    assert.match(withoutKey, /^HTTP\/1.1 400 Bad Request\r\n[^]*\r\nSec-Websocket-Version: 13\r\n/)
    assert.match(withoutKey, /\r\n\r\nBad Request\n$/)
    const key = ['Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==', 'Sec-WebSocket-Version: 13']
    const post = await ask('POST /v3/watch HTTP/1.1', ...key, ...rest)
    assert.match(post, /^HTTP\/1.1 405 Method Not Allowed\r\n[^]*\r\n\r\nMethod Not Allowed\n$/)
    const last = 'GET /version HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n'
    const options = await ask('OPTIONS /v3/watch HTTP/1.1', ...key, ...rest.slice(0, -1), last)
    assert.match(options, /^HTTP\/1.1 200 OK\r\n/)
    assert.match(options, /Access-Control-Allow-Methods/)
  })
})
