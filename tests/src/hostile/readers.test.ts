// Clients that read their responses are never evicted, however small the memory budget is: each producer of responses has to wait
// for room, on each route. Every case requests several times the budget at once.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { request as httpRequest } from 'node:http'
import { connect } from 'node:http2'
import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'
import { after, before, beforeEach, describe, test } from 'node:test'
import { type ServiceMethod, etcdserverpb, formatJson, gatewayMethods } from '@etcd-ts/api'
import { GrpcClient, ManualScope, type Scope, eventually, freeAfter, ourServer, tier } from '@etcd-ts/testkit'
import { WebSocket } from 'ws'
import { MEBIBYTE } from '../common/process-memory.ts'
import { startProxy } from '../common/proxies.ts'
import { type Page, scrape } from './gauges.ts'
import { Target } from './target.ts'

const { KVService, WatchService, MaintenanceService } = etcdserverpb

const BUDGET_BYTES = 16 * MEBIBYTE
/** A proxy's budget is half of its heap. */
const PROXY_HEAP = 'NODE_OPTIONS=--max-old-space-size=40 --max-semi-space-size=4'
const LARGE = { keys: 150, bytes: 20_000 }
const CLIENTS = 16

/** What the cases need of any response, in protobuf or JSON. */
interface Response {
  readonly created?: boolean
  readonly events?: readonly unknown[]
  readonly kvs?: readonly unknown[]
  readonly rangeResponse?: Response
  readonly range_response?: Response
  readonly blob?: Uint8Array | string
}

/** Makes a call on a connection of its own. @returns how the call has ended */
type Route = (
  scope: Scope,
  method: ServiceMethod,
  requests: readonly object[],
  receive: (response: Response) => void,
) => Promise<string>

function grpc(endpoint: () => string): Route {
  return async (scope, method, requests, receive) => {
    const client = new GrpcClient(endpoint())
    const stream = client.open(method, (response) => receive(response as Response))
    freeAfter(scope, () => {
      stream.cancel()
      client.close()
    })
    for (const request of requests) stream.send(request)
    if (!method.clientStreaming) stream.halfClose()
    const { code, text } = await stream.ended
    // The last message of a call that has succeeded may follow its status.
    return code === 0 ? new Promise(() => undefined) : text
  }
}

const pathOf = (method: ServiceMethod): string => [...gatewayMethods].find(([, each]) => each === method)![0]

function jsonOf({ request: codec }: ServiceMethod, requests: readonly object[]): string {
  return requests.map((request) => formatJson(codec.toJson(codec.decode(codec.encode(request))))).join('\n')
}

function parse(text: string): Response {
  const message = JSON.parse(text) as Response & { result?: Response }
  return message.result ?? message
}

async function readLines(body: Readable, receive: (response: Response) => void): Promise<string> {
  let last = ''
  for await (last of createInterface(body)) receive(parse(last))
  return last.slice(0, 200)
}

/** Counts the events, the keys, and the SHA-256 that ends a snapshot. */
function itemsIn(response: Response): number {
  const { events = [], kvs = [], blob = '' } = response.rangeResponse ?? response.range_response ?? response
  return events.length + kvs.length + Number(Buffer.byteLength(blob, 'base64') === 32)
}

/** The ranges of two clients have the same keys, but share no memory, because their ends differ. */
const rangeOf = (prefix: string, client: number | '' = ''): { key: Buffer; rangeEnd: Buffer } => ({
  key: Buffer.from(`${prefix}/`),
  rangeEnd: Buffer.from(`${prefix}0${client}`),
})

const create = (value: object): object => ({ requestUnion: { case: 'createRequest', value } })

void describe('with the smallest memory budget, clients that read get all of', () => {
  const scope = new ManualScope()
  let target: Target
  let proxy: string
  let pages: Page[]

  /** Makes a revision for each key. */
  async function fill(prefix: string, { keys, bytes }: typeof LARGE): Promise<void> {
    for (let first = 0; first < keys; first += 50) {
      const puts = Array.from({ length: 50 }, (_, i) => ({
        key: Buffer.from(`${prefix}/${first + i}`),
        value: Buffer.alloc(bytes),
      }))
      await Promise.all(puts.map((put) => target.admin.call(KVService.Put, put)))
    }
  }

  before(async () => {
    target = await Target.start(scope, { flags: [`--max-client-memory-bytes=${BUDGET_BYTES}`], keys: 100 })
    const program = { ...ourServer(), command: ['env', PROXY_HEAP, ...ourServer().command] }
    const flags = ['grpc-proxy', 'start', `--endpoints=${target.server.endpoint}`]
    proxy = (await startProxy(scope, program, flags)).address
    pages = [target.metricsPage, { port: Number(proxy.split(':')[1]), path: '/proxy/metrics' }]
    await fill('small', { keys: 50, bytes: 1000 })
    await fill('large', LARGE)
    await fill('long', { keys: 1200, bytes: 250 })
    // The watchers keep their events while they read through these, and then all respond together, however full their streams are.
    const success = Array.from({ length: 100 }, (_, i) => ({
      request: { case: 'requestPut', value: { key: Buffer.from(`other/${i}`) } } as const,
    }))
    for (let i = 0; i < 200; i++) await target.admin.call(KVService.Txn, { success })
  })
  after(() => scope.end())

  async function evictions(): Promise<number[]> {
    const scrapes = await Promise.all(pages.map(scrape))
    return scrapes.map((metrics) => metrics.sum('etcd_ts_client_memory_evictions_total'))
  }
  let evictionsBefore: number[]
  beforeEach(async () => void (evictionsBefore = await evictions()))

  async function checkBudgets(): Promise<void> {
    assert.deepEqual(await evictions(), evictionsBefore)
    for (const page of pages) {
      // Idle connections remain, at 16 KiB each.
      await eventually('the responses to be released', 60_000, async () => {
        const heldBytes = (await scrape(page)).sum('etcd_ts_client_memory_bytes')
        return heldBytes < 128 * 1024 || undefined
      })
    }
  }

  const routes: Record<string, Route> = {
    gRPC: grpc(() => target.server.endpoint),
    'the gRPC proxy': grpc(() => proxy),
    async 'HTTP/1.1'(calls, method, requests, receive) {
      const call = httpRequest(target.server.clientUrl + pathOf(method), { method: 'POST', agent: false })
      freeAfter(calls, () => void call.destroy())
      const [response] = (await once(call.end(jsonOf(method, requests)), 'response')) as [Readable]
      return readLines(response, receive)
    },
    'HTTP/2'(calls, method, requests, receive) {
      const session = connect(target.server.clientUrl)
      freeAfter(calls, () => session.destroy())
      const stream = session.request({ ':method': 'POST', ':path': pathOf(method) })
      return readLines(stream.end(jsonOf(method, requests)), receive)
    },
    async WebSocket(calls, method, requests, receive) {
      const webSocket = new WebSocket(`ws://${target.server.endpoint}${pathOf(method)}`)
      freeAfter(calls, () => webSocket.terminate())
      webSocket.on('message', (message: Buffer) => receive(parse(message.toString())))
      await once(webSocket, 'open')
      webSocket.send(jsonOf(method, requests))
      return `closed with ${(await once(webSocket, 'close'))[0]}`
    },
  }

  const replays = (prefix: string, watchers: number): object[] =>
    Array.from({ length: watchers }, () => create({ ...rangeOf(prefix), startRevision: 1n }))

  const producers: {
    name: string
    method: ServiceMethod
    requestsOf: (client: number) => object[]
    items: number
    clients?: number
    /** Runs once every client has a watcher. */
    write?: () => Promise<void>
    /** The routes that CI tries. */
    inCi: RegExp
  }[] = [
    {
      name: 'their snapshots',
      method: MaintenanceService.Snapshot,
      requestsOf: () => [{}],
      items: 1,
      clients: 6,
      inCi: /^gRPC/,
    },
    {
      name: 'their ranges',
      method: KVService.Range,
      requestsOf: (client) => [rangeOf('large', client)],
      items: LARGE.keys,
      inCi: /gRPC|1\.1/,
    },
    {
      name: 'their range streams',
      method: KVService.RangeStream,
      requestsOf: (client) => [rangeOf('large', client)],
      items: LARGE.keys,
      inCi: /^gRPC/,
    },
    {
      name: 'their replays',
      method: WatchService.Watch,
      requestsOf: (client) => [create({ ...rangeOf('large', client), startRevision: 1n })],
      items: LARGE.keys,
      inCi: /./,
    },
    {
      name: 'a small replay that they share',
      method: WatchService.Watch,
      requestsOf: () => replays('small', 100),
      items: 100 * 50,
      clients: 8,
      inCi: /gRPC|1\.1/,
    },
    {
      name: 'a shared replay that ends with a small response',
      method: WatchService.Watch,
      requestsOf: () => replays('long', 40),
      items: 40 * 1200,
      clients: 12,
      inCi: /^gRPC/,
    },
    {
      name: 'a burst',
      method: WatchService.Watch,
      requestsOf: (client) => [create(rangeOf('burst', client))],
      items: LARGE.keys,
      write: () => fill('burst', LARGE),
      inCi: /gRPC|WebSocket/,
    },
  ]

  for (const { name, method, requestsOf, items, clients = CLIENTS, write, inCi } of producers) {
    for (const [routeName, route] of Object.entries(routes)) {
      void test(`${name} over ${routeName}`, tier('long', !inCi.test(routeName)), async (t) => {
        const calls = new ManualScope()
        freeAfter(t, () => calls.end())
        let created = 0
        const read = (client: number): Promise<number | string> =>
          new Promise((resolve) => {
            let received = 0
            route(calls, method, requestsOf(client), (response) => {
              if (response.created === true) created++
              if ((received += itemsIn(response)) >= items) resolve(received)
            }).then(resolve, (error: unknown) => resolve(String(error)))
          })
        const results = Promise.all(Array.from({ length: clients }, (_, client) => read(client)))
        if (write !== undefined) {
          await eventually('the watchers', 60_000, async () => created === clients || undefined)
          await write()
        }
        assert.deepEqual(new Set(await results), new Set([items]))
        await calls.end()
        await checkBudgets()
      })
    }
  }

  void test('their v2 listings', async () => {
    const directory = `${target.server.clientUrl}/v2/keys/large`
    const body = new URLSearchParams({ value: 'v'.repeat(100_000) })
    for (let i = 0; i < 30; i++) await (await fetch(directory, { method: 'POST', body })).arrayBuffer()
    const list = async (): Promise<number> => {
      const call = httpRequest(directory, { agent: false }).end()
      const [response] = (await once(call, 'response')) as [Readable]
      const listing = JSON.parse(Buffer.concat(await response.toArray()).toString()) as {
        node: { nodes: [] }
      }
      return listing.node.nodes.length
    }
    assert.deepEqual(new Set(await Promise.all(Array.from({ length: CLIENTS }, list))), new Set([30]))
    await checkBudgets()
  })
})
