// Probes that are written by hand, with `echo`, `printf` and `nc`, on every listener that speaks HTTP.
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { ManualScope, type Scope, eventually, ourServer, reservePort, tier } from '@etcd-ts/testkit'
import { localhost } from '../common/certificates.ts'
import { SOON_MS } from '../common/cluster-faults.ts'
import { startProxy } from '../common/proxies.ts'
import { type Listeners, startListeners } from './listeners.ts'
import { type Address, RawHttp } from './raw-http.ts'

/** What follows the path of a GET. */
const ENDINGS = [
  ' HTTP/1.0\n\n',
  ' HTTP/1.0\n\n\n',
  ' HTTP/1.0\r\n\n',
  ' HTTP/1.0\n\r\n',
  ' HTTP/1.0\r\n\r\n\n',
  ' HTTP/1.1\nHost: a\n\n',
  ' HTTP/1.1\r\nHost: a\nAccept: */*\r\n\r\n',
  ' HTTP/1.1\r\nHost: a\r\n\r\n',
  ' HTTP/1.1\r\nHost: a\r\n\r\n\n',
  ' HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n\n',
]

const PAGES = {
  client: ['/health', '/readyz', '/version', '/metrics', '/v2/keys?quorum=true'],
  metrics: ['/health', '/livez', '/metrics'],
  peer: ['/version', '/members', '/raft/probing'],
  proxy: ['/health', '/metrics', '/proxy/metrics'],
  proxyMetrics: ['/proxy/health', '/proxy/metrics'],
}

const withBody = (start: string, body: string, more = ''): string =>
  `${start} HTTP/1.1\r\nHost: a\r\n${more}Content-Length: ${body.length}\r\n\r\n${body}`

/** Sends the parts one by one. @returns the status, or 0 if there is no response */
async function statusOf(
  scope: Scope,
  address: Address,
  parts: Iterable<string>,
  halfCloses = false,
): Promise<number> {
  const client = new RawHttp(scope, address)
  for (const part of parts) await client.send(part)
  if (halfCloses) client.socket.end()
  const response = await client.response()
  if (halfCloses) assert.equal(await client.rest(), '')
  return Number(response?.statusLine.split(' ')[1] ?? 0)
}

for (const hasTls of [false, true]) {
  void describe(hasTls ? 'with TLS' : 'without TLS', tier('long', hasTls), () => {
    const scope = new ManualScope()
    let addresses: Listeners & Readonly<Record<keyof typeof PAGES, Address>>
    before(async () => {
      const member = await startListeners(scope, ourServer(), hasTls, ['--enable-pprof'])
      const [scheme, port] = [hasTls ? 'https' : 'http', await reservePort(scope)]
      const { certFile, keyFile } = localhost
      const { address } = await startProxy(scope, ourServer(), [
        'grpc-proxy',
        'start',
        `--endpoints=${scheme}://127.0.0.1:${member.client.port}`,
        `--metrics-addr=${scheme}://127.0.0.1:${port}`,
        ...(hasTls ? [`--cacert=${certFile}`, `--cert-file=${certFile}`, `--key-file=${keyFile}`] : []),
      ])
      addresses = {
        ...member,
        proxy: { port: Number(address.split(':')[1]), hasTls },
        proxyMetrics: { port, hasTls },
      }
    })
    after(() => scope.end())

    async function bodyOf(t: Scope, request: string): Promise<string> {
      const client = new RawHttp(t, addresses.client)
      await client.send(request)
      return (await client.response())!.body
    }

    for (const listener of Object.keys(PAGES) as (keyof typeof PAGES)[]) {
      const [first = '', ...others] = PAGES[listener]

      void test(`the ${listener} listener serves a GET with any line breaks, however it is split`, async (t) => {
        for (const ending of ENDINGS) {
          const request = `GET ${first}${ending}`
          // The shell writes each line separately.
          for (const parts of [[request], request.split(/(?<=\n)/), request])
            assert.equal(await statusOf(t, addresses[listener], parts), 200, JSON.stringify(parts))
        }
      })

      void test(`the ${listener} listener responds after a half-close, and then closes`, async (t) => {
        const requests = [
          ...ENDINGS.map((ending) => `GET ${first}${ending}`),
          ...others.flatMap((path) => [
            `GET ${path} HTTP/1.0\n\n`,
            `GET ${path} HTTP/1.1\r\nHost: a\r\n\r\n`,
          ]),
        ]
        for (const request of requests)
          assert.equal(await statusOf(t, addresses[listener], [request], true), 200, JSON.stringify(request))
      })
    }

    void test('HTTP/1.0 gets no chunks, even if it asks for them', async (t) => {
      const client = new RawHttp(t, addresses.client)
      await client.send('GET /metrics HTTP/1.0\r\nTE: chunked\r\n\r\n')
      assert.match(await client.rest(), /^HTTP\/1.0 200 OK\r\n(.+\r\n)+\r\n# HELP/)
    })

    void test('a v2 write and a large listing survive a half-close', async (t) => {
      for (const [i, more] of ['', 'Connection: close\r\n'].entries()) {
        const form = `${more}Content-Type: application/x-www-form-urlencoded\r\n`
        for (const [name, bytes] of Object.entries({ a: 1, b: 500_000, c: 500_000 })) {
          const put = withBody(`PUT /v2/keys/dir${i}/${name}`, `value=${'v'.repeat(bytes)}`, form)
          assert.equal(await statusOf(t, addresses.client, [put], true), 201)
        }
        assert.equal(
          await statusOf(t, addresses.client, [withBody(`GET /v2/keys/dir${i}`, '', more)], true),
          200,
        )
      }
    })

    void test('a request with a body must not have bare newlines', async (t) => {
      for (const request of [
        'POST /v3/kv/range HTTP/1.1\nHost: a\nContent-Length: 14\n\n{"key":"YQ=="}',
        'GET /health HTTP/1.1\nHost: a\nContent-Length: 1\n\na',
        'GET /health HTTP/1.1\r\nHost: a\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n',
        'GET /health HTTP/1.1\nHost: a\nConnection: upgrade\nUpgrade: h2c\nContent-Length: 1\n\na',
        'PUT /v2/keys/a HTTP/1.1\r\nHost: a\r\nContent-Length: 1\n\r\n\r\na',
        'POST /v3/kv/range HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n2\n{}\n0\n\n',
      ])
        assert.equal(await statusOf(t, addresses.client, [request]), 400, JSON.stringify(request))
    })

    void test('no request is served behind one with a bare newline', async (t) => {
      const client = new RawHttp(t, addresses.client)
      await client.send(`GET /health HTTP/1.1\nHost: a\n\n${withBody('PUT /v2/keys/hidden', '')}`)
      assert.match((await client.response())!.statusLine, / 200 /)
      assert.equal(await client.rest(), '')
      assert.match(await bodyOf(t, withBody('GET /v2/keys/hidden?quorum=true', '')), /Key not found/)
    })

    void test('no upgrade is served behind a request with a bare newline, or for one', async (t) => {
      const put = '{"key":"aGlkZGVu"}'
      const handshake =
        'GET /v3/kv/put HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n' +
        'Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n'
      const frame = `\x81${String.fromCharCode(0x80 + put.length)}\0\0\0\0${put}`
      const ignored = 'Connection: Upgrade\r\nUpgrade: h2c\r\n'
      const probe = 'GET /health HTTP/1.1\nHost: a\n'
      for (const [text, status] of [
        [`${probe}\n${handshake}${frame}`, 200],
        [`${probe}${ignored}\n${handshake}${frame}`, 200],
        [`${probe}\n${withBody('PUT /v2/keys/hidden', '', ignored)}`, 200],
        [handshake.replace('\r\n', '\n') + frame, 400],
        [`${probe}Connection: Upgrade\nUpgrade: websocket\n\n${handshake}${frame}`, 200],
      ] as const) {
        const client = new RawHttp(t, addresses.client)
        client.socket.write(text, 'latin1')
        assert.match((await client.response())!.statusLine, new RegExp(` ${status} `))
        assert.equal(await client.rest(), '')
      }
      assert.doesNotMatch(await bodyOf(t, withBody('POST /v3/kv/range', put)), /kvs/)
      assert.match(await bodyOf(t, withBody('GET /v2/keys/hidden?quorum=true', '')), /Key not found/)
    })

    void test('requests that offer an upgrade keep their place among pipelined ones', async (t) => {
      const offers = ['', 'h2c', 'websocket', 'h2c', ''].map((protocol) =>
        protocol === '' ? '' : `Connection: Upgrade\r\nUpgrade: ${protocol}\r\n`,
      )
      const grant = (id: number, offer: string): string =>
        withBody('POST /v3/lease/grant', `{"ID":${id},"TTL":600}`, offer)
      const client = new RawHttp(t, addresses.client)
      await client.send(offers.map((offer, i) => grant(100 + i, offer)).join(''))
      for (const i of offers.keys())
        assert.match((await client.response())!.body, new RegExp(`"ID":"${100 + i}"`))
      // Over TLS, the next request can arrive before the member learns that it has sent a response.
      for (let id = 200; id < 250; id++) {
        await client.send(grant(id, offers[1]!))
        assert.match((await client.response())!.body, new RegExp(`"ID":"${id}"`))
      }
      await client.send(grant(300, 'Connection: Upgrade, close\r\nUpgrade: h2c\r\n'))
      assert.match(await client.rest(), /"ID":"300"/)

      const closing = 'Host: a\r\nConnection: Upgrade, close\r\nUpgrade: h2c\r\nTransfer-Encoding: chunked'
      assert.equal(
        await statusOf(t, addresses.client, [`POST /v3/kv/range HTTP/1.1\r\n${closing}\r\n\r\nzz\r\n{}\r\n`]),
        400,
      )

      for (const [listener, [path]] of Object.entries(PAGES)) {
        const other = new RawHttp(t, addresses[listener as keyof typeof PAGES])
        await other.send(offers.map((offer) => withBody(`GET ${path}`, '', offer)).join(''))
        for (const _ of offers) assert.match((await other.response())!.statusLine, / 200 /, listener)
      }
    })

    void test('a request that waits ends with its input, whether that comes early or late', async (t) => {
      const lock = withBody('POST /v3/lock/lock', '{"name":"bA==","lease":"7"}')
      for (const id of [6, 7]) await bodyOf(t, withBody('POST /v3/lease/grant', `{"ID":${id},"TTL":600}`))
      await bodyOf(t, lock.replace('"7"', '"6"'))
      const waiting = (): Promise<number> => countWaiting(t)
      const until = (count: number): Promise<unknown> =>
        eventually(`${count} waiting requests`, SOON_MS, async () => (await waiting()) === count)
      const v2Watch = withBody('GET /v2/keys/never?wait=true', '')
      for (const request of [
        withBody('POST /v3/watch', '{"create_request":{"key":"YQ=="}}'),
        lock,
        v2Watch,
        'GET /v2/keys/never?wait=true HTTP/1.0\n\n',
        // The watch starts after the input has ended.
        withBody('GET /health', '') + v2Watch,
        withBody('GET /v2/keys?quorum=true', '') + v2Watch,
      ]) {
        for (const isLate of [false, true]) {
          const client = new RawHttp(t, addresses.client)
          await client.send(request)
          if (isLate) await until(1)
          client.socket.end()
          await client.rest()
          await until(0)
        }
      }
      const profile = new RawHttp(t, addresses.client)
      profile.socket.end(withBody('GET /debug/pprof/profile?seconds=600', ''))
      assert.equal(await profile.rest(), '')
    })

    /** The watchers of both APIs. A Lock call that waits has one. */
    async function countWaiting(t: Scope): Promise<number> {
      const page = await bodyOf(t, withBody('GET /metrics', ''))
      const { watchers } = JSON.parse(await bodyOf(t, withBody('GET /v2/stats/store', ''))) as {
        watchers: number
      }
      return watchers + Number(/^etcd_debugging_mvcc_watcher_total (\d+)/m.exec(page)![1])
    }
  })
}
