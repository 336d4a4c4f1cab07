// The shape of HTTP responses on the wire, beside etcd's. Simple clients rely on it: Perl's Net::Etcd takes the first chunk for
// the whole response, and scripts search for a status line. Other tests compare the content.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type IncomingHttpHeaders, connect } from 'node:http2'
import { type TestContext, test } from 'node:test'
import {
  ManualScope,
  type ServerProgram,
  eventually,
  findEtcd,
  ourServer,
  reservePort,
  skipWithout,
  tier,
} from '@etcd-ts/testkit'
import { SOON_MS } from '../common/cluster-faults.ts'
import { type Listeners, startListeners } from './listeners.ts'
import { type Address, type Field, RawHttp, ca } from './raw-http.ts'
import { type ShapeRequest, v2Requests, v3Requests } from './shape-requests.ts'

/** Facts of a response, such as `header Date`, that only one of the servers shows. */
interface Difference {
  readonly reason: string
  readonly requests: RegExp
  readonly etcd?: RegExp
  readonly ours?: RegExp
}

/** docs/reference/differences/protocols.md lists these too. The order of headers is not compared. */
const differences: readonly Difference[] = [
  {
    reason: 'the line break stays in the chunk of a large message too, so that every chunk is JSON',
    requests: /watch of a large event/,
    etcd: /^chunks JSON line, JSON, newline$/,
    ours: /^chunks JSON line, JSON line$/,
  },
  {
    reason: "etcd's chunks end wherever a buffer is full, so no client can rely on them",
    requests: /\/metrics/,
    etcd: /^chunks text(, text)+$/,
    ours: /^chunks text$/,
  },
  {
    reason: 'a cache must not give a compressed page to others',
    requests: /\/metrics/,
    ours: /^header Vary/i,
  },
  {
    reason: "the page is short, because it lacks Go's memory statistics",
    requests: /\/debug\/vars/,
    etcd: /^(header Transfer-Encoding|chunks|body|next closed)/,
    ours: /^(header (Content-Length|Connection: keep-alive)|body|next HTTP)/i,
  },
  {
    reason: 'members of etcd-ts tell each other more',
    requests: /^peer: GET \/members/,
    ours: /^header x-etcd-ts-/,
  },
  {
    reason: 'HTTP/1.0 has no trailers, so the request for them is ignored',
    requests: /with trailers \(HTTP\/1\.0/,
    etcd: /^(header Trailer|next closed)/,
    ours: /^(header (Content-Length|Connection: keep-alive)|next HTTP)/,
  },
  {
    reason: 'with TLS, etcd leaks the headers of its internal gRPC call',
    requests: /^gateway.*TLS\)$/,
    etcd: /^header Grpc-Metadata-(Access-Control-|Trailer)/i,
  },
  {
    reason: 'it does so for a stream without a message too',
    requests: /^gateway.*stream.*TLS\)$/,
    etcd: /^header Grpc-Metadata-Content-Type/i,
  },
  {
    reason:
      'the headers of a stream or of a response with trailers are sent before the body is known, in every version',
    requests: /(trailers|stream).*\(HTTP\/2/,
    etcd: /^header content-length$/,
  },
  { reason: 'this is an ordinary response here', requests: /%zz/, ours: /^header (Date|Content-Length)$/ },
  {
    reason: 'node:http rejects a malformed request with 400 and no body, where etcd sends a text or nothing',
    requests: /\/a b/,
    etcd: /^(no response|header Content-Type|body text)/,
    ours: /^(status HTTP\/1\.1 400|header Connection: close|body nothing|next closed)/,
  },
]

interface Dialect {
  readonly version: '1.0' | '1.1' | '2'
  readonly connection?: string
}

const HTTP_1: readonly Dialect[] = [
  { version: '1.1' },
  { version: '1.1', connection: 'close' },
  { version: '1.0' },
  { version: '1.0', connection: 'keep-alive' },
]

/** The values of these headers depend on the member, the time or the content. */
const VARYING = /^(date|content-length|x-etcd-cluster-id|x-raft-index|x-raft-term)$/i

function fieldFacts(kind: string, fields: readonly Field[]): string[] {
  return fields.map(([name, value]) => `${kind} ${name}${VARYING.test(name) ? '' : `: ${value}`}`)
}

function kindOf(text: string): string {
  if (text === '' || text === '\n') return text === '' ? 'nothing' : 'newline'
  try {
    JSON.parse(text)
    return text.endsWith('\n') ? 'JSON line' : 'JSON'
  } catch {
    return 'text'
  }
}

async function http1Facts(address: Address, request: ShapeRequest, dialect: Dialect): Promise<string[]> {
  const { method, path, body, lines } = request
  const fields = Object.entries({
    Host: 'localhost',
    ...(dialect.connection !== undefined && { Connection: dialect.connection }),
    ...(body !== undefined && { 'Content-Length': body.length }),
    ...request.headers,
  })
  const head = fields.map(([name, value]) => `${name}: ${value}\r\n`).join('')
  const scope = new ManualScope()
  try {
    const client = new RawHttp(scope, address)
    client.socket.setTimeout(SOON_MS, () => client.socket.destroy())
    await client.send(`${method} ${path} HTTP/${dialect.version}\r\n${head}\r\n${body ?? ''}`)
    const interim = request.headers?.['Expect'] === undefined ? undefined : await client.response()
    const response = await client.response({ isHead: method === 'HEAD', lines: lines ?? Infinity })
    if (response === undefined) return ['no response']
    const facts = [
      `status ${interim === undefined ? '' : `${interim.statusLine}, `}${response.statusLine}`,
      ...fieldFacts('header', response.headers),
      response.chunks.length > 0
        ? `chunks ${response.chunks.map(kindOf).join(', ')}`
        : `body ${kindOf(response.body)}`,
      ...fieldFacts('trailer', response.trailers),
    ]
    if (lines !== undefined) return facts
    await client.send('GET /nothing HTTP/1.1\r\nHost: localhost\r\n\r\n')
    return [...facts, `next ${(await client.response())?.statusLine ?? 'closed'}`]
  } finally {
    await scope.end()
  }
}

/** No client sees where a DATA frame ends. */
async function http2Facts(
  { port }: Address,
  { method, path, body, headers }: ShapeRequest,
): Promise<string[]> {
  const session = connect(`https://127.0.0.1:${port}`, { ca })
  try {
    const stream = session.request(
      { ':method': method, ':path': path, ...headers },
      { endStream: body === undefined },
    )
    const facts: string[] = []
    const note = (kind: string) => (fields: IncomingHttpHeaders) =>
      facts.push(
        ...fieldFacts(
          kind,
          Object.entries(fields).map(([name, value]) => [name, String(value)]),
        ),
      )
    let text = ''
    stream.on('response', note('header')).on('trailers', note('trailer'))
    stream.setEncoding('latin1').on('data', (part: string) => (text += part))
    if (body !== undefined) stream.end(body)
    await once(stream, 'close')
    return [...facts, `body ${kindOf(text)}`]
  } finally {
    session.destroy()
  }
}

/** @returns the facts of each response, by the name of its request */
async function shapesOf(
  listeners: Listeners,
  requests: readonly ShapeRequest[],
): Promise<Map<string, string[]>> {
  const shapes = new Map<string, string[]>()
  for (const request of requests) {
    const address = listeners[request.listener ?? 'client']
    const hasHttp2 = address.hasTls && address === listeners.client
    const dialects: readonly Dialect[] = hasHttp2 ? [...HTTP_1, { version: '2' }] : HTTP_1
    for (const dialect of dialects.slice(0, request.isOnce === true ? 1 : undefined)) {
      if (request.lines !== undefined && dialect.version !== '1.1') continue
      const facts =
        dialect.version === '2' ? http2Facts(address, request) : http1Facts(address, request, dialect)
      shapes.set(
        `${request.name} (HTTP/${Object.values(dialect).join(', ')}${address.hasTls ? ', TLS' : ''})`,
        await facts,
      )
    }
  }
  return shapes
}

async function start(
  t: TestContext,
  program: ServerProgram,
  hasTls: boolean,
  flags: string[],
): Promise<Listeners> {
  const listeners = await startListeners(t, program, hasTls, flags)
  // etcd 3.5 serves the v2 API only once it has a cluster version.
  await eventually('a cluster version', SOON_MS, async () => {
    const client = new RawHttp(t, listeners.client)
    await client.send('GET /version HTTP/1.0\r\n\r\n')
    return /"etcdcluster":"\d/.exec(await client.rest()) ?? undefined
  })
  return listeners
}

for (const { api, release, requests, flags } of [
  { api: 'the gateway, health and metrics', release: '3.7', requests: v3Requests, flags: [] },
  { api: 'the v2 API', release: '3.5', requests: v2Requests, flags: ['--enable-v2'] },
] as const) {
  const etcd = findEtcd(release)
  for (const hasTls of [false, true]) {
    const title = `responses of ${api} have the shape of etcd ${release}'s, ${hasTls ? 'with' : 'without'} TLS`
    void test(title, { skip: skipWithout(etcd, `etcd ${release}`), ...tier('long', hasTls) }, async (t) => {
      const run = async (program: ServerProgram): Promise<Map<string, string[]>> =>
        shapesOf(await start(t, program, hasTls, [...flags]), requests)
      const [ours, theirs] = await Promise.all([run(ourServer()), run(etcd!.server)])
      const unlisted = [...theirs.keys()].flatMap((name) => {
        const listed = differences.filter((difference) => difference.requests.test(name))
        const only = (side: 'etcd' | 'ours', facts: string[], others: string[]): string[] =>
          facts
            .filter((fact) => !others.includes(fact) && !listed.some((each) => each[side]?.test(fact)))
            .map((fact) => `${name}: ${side}: ${fact}`)
        return [
          ...only('etcd', theirs.get(name)!, ours.get(name)!),
          ...only('ours', ours.get(name)!, theirs.get(name)!),
        ]
      })
      assert.ok(
        unlisted.length === 0,
        `${unlisted.length} differences are not listed:\n${unlisted.join('\n')}`,
      )
    })
  }
}

// Perl's Net::Etcd asks for trailers, but fails on a response that has one.
for (const hasOwnListener of [false, true]) {
  const title = hasOwnListener
    ? 'has a trailer on a TLS listener of its own'
    : 'has no trailer on a TLS listener with gRPC'
  void test(`as in etcd, an error of the gateway ${title}`, async (t) => {
    const port = await reservePort(t)
    const flags = hasOwnListener ? [`--listen-client-http-urls=https://127.0.0.1:${port}`] : []
    const { client } = await startListeners(t, ourServer(), true, flags)
    const request = v3Requests.find(({ name }) => name.endsWith('failing range, with trailers'))!
    const facts = await http1Facts(hasOwnListener ? { ...client, port } : client, request, { version: '1.1' })
    assert.deepEqual(
      facts.filter((fact) => fact.includes('application/grpc')),
      [`${hasOwnListener ? 'trailer Grpc-Trailer' : 'header Grpc-Metadata'}-Content-Type: application/grpc`],
    )
  })
}
