// With default flags, no route of any listener serves a foreign page or a rebound name, and programs notice nothing.
import assert from 'node:assert/strict'
import dns from 'node:dns'
import { once } from 'node:events'
import { type IncomingHttpHeaders, connect } from 'node:http2'
import { after, before, test } from 'node:test'
import { gatewayMethods } from '@etcd-ts/api'
import { clientRoutes, peerRoutes, startMember } from '@etcd-ts/server'
import {
  ManualScope,
  type Scope,
  ServerProcess,
  eventually,
  freeAfter,
  makeTempDir,
  ourServer,
  reservePort,
} from '@etcd-ts/testkit'
import { SOON_MS } from '../common/cluster-faults.ts'
import { startProxy } from '../common/proxies.ts'
import { startListeners } from '../http/listeners.ts'
import { RawHttp, type RawResponse } from '../http/raw-http.ts'

type Headers = Readonly<Record<string, string>>

const HANDSHAKE = {
  connection: 'Upgrade',
  upgrade: 'websocket',
  'sec-websocket-version': '13',
  'sec-websocket-key': 'AAAAAAAAAAAAAAAAAAAAAA==',
}
const BROWSER = { 'user-agent': 'Mozilla/5.0', 'accept-language': 'en', 'accept-encoding': 'gzip, deflate' }
const REBOUND = { ...BROWSER, host: 'site.example:2379' }

const PAGES: readonly { readonly name: string; readonly status: number; readonly headers: Headers }[] = [
  { name: 'a foreign page', status: 403, headers: { ...BROWSER, origin: 'https://site.example' } },
  { name: 'a sandboxed page', status: 403, headers: { ...BROWSER, origin: 'null' } },
  {
    name: 'an image of a foreign page',
    status: 403,
    headers: {
      ...BROWSER,
      'sec-fetch-site': 'cross-site',
      'sec-fetch-mode': 'no-cors',
      'sec-fetch-dest': 'image',
    },
  },
  { name: 'a rebound page', status: 421, headers: { ...REBOUND, origin: 'http://site.example:2379' } },
  {
    name: 'a rebound page that poses as Deno behind a proxy',
    status: 421,
    headers: {
      ...REBOUND,
      'user-agent': 'Deno/2',
      'accept-language': '*',
      priority: 'u=4',
      'x-forwarded-host': 'localhost',
    },
  },
  {
    name: 'a rebound page that hides its origin',
    status: 421,
    headers: { ...REBOUND, origin: 'null', 'x-etcd-same-origin': '1' },
  },
]

const PROGRAMS: Readonly<Record<string, Headers>> = {
  curl: { 'user-agent': 'curl/8' },
  'Go, Prometheus and the kubelet': { 'user-agent': 'Go-http-client/1.1', 'accept-encoding': 'gzip' },
  Node: { 'accept-language': '*', 'sec-fetch-mode': 'cors', 'accept-encoding': 'gzip, deflate' },
  Deno: { 'accept-language': '*', 'accept-encoding': 'gzip,br' },
  Bun: { 'user-agent': 'Bun/1', 'accept-encoding': 'gzip, deflate, br' },
  PowerShell: { 'user-agent': 'Mozilla/5.0 (Windows NT; Windows NT 10.0; en-US) WindowsPowerShell/5.1' },
}

const pathsOf = (routes: readonly { readonly path: string }[]): string[] =>
  routes.flatMap(({ path }) => [path, `${path}/a`])
const CLIENT_PATHS = [...pathsOf(clientRoutes), ...gatewayMethods.keys()]

const PATHS = {
  client: CLIENT_PATHS,
  metrics: clientRoutes.map(({ path }) => path),
  peer: pathsOf(peerRoutes),
  // Other requests wait until the member is ready.
  starting: ['/livez', '/readyz', '/metrics', '/ui/'],
  // These two lead to a member's client listener.
  embedded: ['/v3/kv/put', '/v2/keys/a'],
  gateway: ['/v3/kv/put', '/v2/keys/a'],
  grpcProxy: ['/health', '/metrics', '/proxy/health', '/proxy/metrics'],
  grpcProxyMetrics: ['/health', '/metrics', '/proxy/health', '/proxy/metrics'],
}
type ListenerName = keyof typeof PATHS

const scope = new ManualScope()
let ports: Readonly<Record<ListenerName, number>>
after(() => scope.end())
before(async () => {
  const { client, metrics, peer } = await startListeners(scope, ourServer(), false, ['--enable-pprof'])
  const grpcProxyMetrics = await reservePort(scope)
  const proxyPort = async (command: string, ...flags: string[]): Promise<number> => {
    const args = [command, 'start', `--endpoints=127.0.0.1:${client.port}`, ...flags]
    return Number((await startProxy(scope, ourServer(), args)).address.split(':')[1])
  }
  ports = {
    client: client.port,
    metrics: metrics.port,
    peer: peer.port,
    starting: await startWithoutQuorum(),
    embedded: await startEmbedded(),
    gateway: await proxyPort('gateway'),
    grpcProxy: await proxyPort('grpc-proxy', `--metrics-addr=http://127.0.0.1:${grpcProxyMetrics}`),
    grpcProxyMetrics,
  }
})

async function startWithoutQuorum(): Promise<number> {
  const [client, peer, absent] = [
    await reservePort(scope),
    await reservePort(scope),
    await reservePort(scope),
  ]
  const advertisePeerUrl = `http://127.0.0.1:${peer}`
  const initialCluster = `m1=${advertisePeerUrl},m2=http://127.0.0.1:${absent}`
  const server = await ServerProcess.create(scope, {
    ports: { client, peer },
    cluster: { initialCluster, advertisePeerUrl },
  })
  server.spawn()
  await eventually('the member to listen', SOON_MS, () =>
    fetch(`${server.clientUrl}/livez`).then(
      ({ ok }) => ok,
      () => false,
    ),
  )
  return client
}

async function startEmbedded(): Promise<number> {
  const port = await reservePort(scope)
  const member = await startMember({
    dataDir: makeTempDir(scope),
    listenClientUrls: [`http://127.0.0.1:${port}`],
    listenPeerUrls: [`http://127.0.0.1:${await reservePort(scope)}`],
  })
  freeAfter(scope, () => member.close())
  return port
}

/** @param line the method and the path */
async function overHttp1(
  t: Scope,
  port: number,
  line: string,
  headers: Headers,
  more = '',
): Promise<RawResponse> {
  const fields = Object.entries({ host: `127.0.0.1:${port}`, ...headers })
  const client = new RawHttp(t, { port, hasTls: false })
  await client.send(
    `${line} HTTP/1.1\r\n${fields.map(([name, value]) => `${name}: ${value}\r\n`).join('')}${more}\r\n`,
  )
  const response = await client.response({ isHead: line.startsWith('HEAD') })
  client.socket.destroy()
  return response!
}

const statusOf = ({ statusLine }: RawResponse): number => Number(statusLine.split(' ')[1])

async function overHttp2(port: number, path: string, { host, ...headers }: Headers): Promise<number> {
  const session = connect(`http://127.0.0.1:${port}`)
  try {
    const stream = session
      .request({ ':path': path, ...(host && { ':authority': host }), ...headers })
      .resume()
    return Number(((await once(stream, 'response')) as [IncomingHttpHeaders])[0][':status'])
  } finally {
    session.destroy()
  }
}

for (const listener of Object.keys(PATHS) as ListenerName[]) {
  const paths = PATHS[listener]

  for (const { name, status, headers } of PAGES)
    void test(`the ${listener} listener rejects ${name} on every route`, async (t) => {
      const port = ports[listener]
      // A browser adds its origin to handshakes, and to all methods but GET and HEAD.
      const withOrigin =
        'sec-fetch-site' in headers ? headers : { origin: 'http://site.example:2379', ...headers }
      for (const path of paths) {
        const responses = await Promise.all([
          ...['GET', 'HEAD', 'POST', 'PUT', 'DELETE', 'OPTIONS'].map((method) =>
            overHttp1(
              t,
              port,
              `${method} ${path}`,
              method === 'GET' || method === 'HEAD' ? headers : withOrigin,
            ),
          ),
          overHttp1(t, port, `GET ${path}`, { ...withOrigin, ...HANDSHAKE }),
        ])
        for (const response of responses) {
          assert.equal(statusOf(response), listener === 'peer' ? 403 : status, path)
          assert.doesNotMatch(response.headers.join(), /access-control|set-cookie/i, path)
        }
        if (listener === 'peer') continue
        assert.match(responses[0].body, /--cors/)
        assert.equal(await overHttp2(port, path, headers), status, path)
      }
    })

  void test(`the ${listener} listener treats all programs alike, under any name`, async (t) => {
    const shapeOf = async (path: string, headers: Headers): Promise<unknown> => {
      const response = await overHttp1(t, ports[listener], `GET ${path}`, headers)
      return [
        statusOf(response),
        response.headers.filter(([name]) => /access-control|cross-origin|cookie/i.test(name)),
      ]
    }
    for (const path of paths) {
      const expected = await shapeOf(path, {})
      for (const [name, headers] of Object.entries(PROGRAMS))
        assert.deepEqual(
          await shapeOf(path, { ...headers, host: 'etcd.example' }),
          expected,
          `${name} ${path}`,
        )
    }
  })

  void test(`the ${listener} listener rejects two Host headers on every route`, async (t) => {
    for (const path of paths)
      for (const headers of [{}, HANDSHAKE, { connection: 'Upgrade', upgrade: 'h2c' }]) {
        const response = await overHttp1(t, ports[listener], `GET ${path}`, headers, 'HOST: localhost\r\n')
        assert.deepEqual([statusOf(response), response.body], [400, '400 Bad Request'], path)
      }
  })
}

void test('WebSocket libraries that send an Origin are served under any name', async (t) => {
  for (const origin of [
    'http://etcd.example:2379',
    'http://localhost',
    'http://any.example/',
    'ws://any.example',
  ]) {
    const headers = { ...HANDSHAKE, host: 'etcd.example:2379', origin }
    assert.equal(statusOf(await overHttp1(t, ports.client, 'GET /v3/watch', headers)), 101, origin)
  }
})

void test('a WebSocket library with another Origin than Host is served only through a proxy', async (t) => {
  const statusWith = async (headers: Headers): Promise<number> =>
    statusOf(
      await overHttp1(t, ports.client, 'GET /v3/watch', {
        ...HANDSHAKE,
        origin: 'http://front.example:8080',
        ...headers,
      }),
    )
  assert.equal(await statusWith({}), 403)
  assert.equal(await statusWith({ host: 'front.example' }), 101)
  assert.equal(await statusWith({ 'x-forwarded-for': '10.0.0.1' }), 101)
  assert.equal(await statusWith({ 'x-forwarded-for': '10.0.0.1', ...BROWSER }), 403)
})

void test("Node's fetch and WebSocket are served under a public name", async (t) => {
  const { lookup } = dns
  t.mock.method(dns, 'lookup', (_: string, ...rest: [never]) => lookup('127.0.0.1', ...rest))
  const url = `http://etcd.example:${ports.client}`
  for (const target of [`${url}/v2/keys`, `${url}/health`, `http://etcd.example:${ports.peer}/version`])
    assert.equal((await fetch(target)).status, 200, target)
  assert.equal((await fetch(`${url}/v3/kv/range`, { method: 'POST', body: '{"key":"YQ=="}' })).status, 200)
  const socket = new WebSocket(`${url}/v3/watch`)
  await once(socket, 'open')
  socket.close()
})

void test('a starting member shows its phase to the console of another', async (t) => {
  const origin = `http://127.0.0.1:${ports.client}`
  const response = await overHttp1(t, ports.starting, 'GET /readyz/phase', { ...BROWSER, origin })
  assert.equal(new Map(response.headers).get('Access-Control-Allow-Origin'), origin)
})

void test('the flags of the gRPC proxy allow a page and a name', async (t) => {
  const flags = [
    `--endpoints=127.0.0.1:${ports.client}`,
    '--cors=https://app.example:443',
    '--host-whitelist=site.example',
  ]
  const { address } = await startProxy(t, ourServer(), ['grpc-proxy', 'start', ...flags])
  for (const headers of [REBOUND, { origin: 'https://app.example' }, { host: 'other.example' }])
    assert.equal(statusOf(await overHttp1(t, Number(address.split(':')[1]), 'GET /health', headers)), 200)
})
