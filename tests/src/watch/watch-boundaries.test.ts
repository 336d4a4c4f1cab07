// Where a response, an HTTP chunk and a WebSocket frame end. Some clients read only the first event of a response, or parse
// each chunk or frame.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect } from 'node:net'
import { after, before, describe, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  GrpcClient,
  ManualScope,
  type Scope,
  ServerProcess,
  eventually,
  freeAfter,
  ourServer,
  watchCreate,
} from '@etcd-ts/testkit'
import { WebSocket } from 'ws'
import { SOON_MS } from '../common/cluster-faults.ts'
import { oracle, skipWithoutOracle } from '../common/oracle.ts'
import { startGrpcProxy } from '../common/proxies.ts'
import { RawWatchStream } from './raw-watch-stream.ts'

const { Put, Txn, DeleteRange } = etcdserverpb.KVService

interface JsonResponse {
  readonly result: { readonly header: { readonly revision: string }; readonly events?: readonly unknown[] }
}

const rangeOf = (prefix: string): { key: Buffer; rangeEnd: Buffer } => ({
  key: Buffer.from(`${prefix}/`),
  rangeEnd: Buffer.from(`${prefix}0`),
})

function createRequest(prefix: string, startRevision = 0): string {
  const [key, range_end] = Object.values(rangeOf(prefix)).map((bytes) => bytes.toString('base64'))
  return JSON.stringify({ create_request: { key, range_end, start_revision: startRevision } })
}

function watchRequest(prefix: string, { startRevision = 0, version = '1.1' } = {}): string {
  const body = createRequest(prefix, startRevision)
  return `POST /v3/watch HTTP/${version}\r\nHost: a\r\nContent-Length: ${body.length}\r\n\r\n${body}`
}

/** An HTTP stream that keeps the bytes as they are on the wire. */
class WireWatch {
  #received = ''

  constructor(scope: Scope, port: number, request: string) {
    const socket = connect(port, '127.0.0.1').setEncoding('latin1')
    freeAfter(scope, () => void socket.destroy())
    socket.on('data', (text: string) => (this.#received += text))
    socket.write(request)
  }

  /** Waits until the headers have arrived, and the chunks or lines contain `word` at least `count` times. */
  piecesWith(word: string, count: number): Promise<string[]> {
    return eventually(`${count} times ${word}`, SOON_MS, () => {
      const all = this.#pieces()
      return Promise.resolve(this.#received !== '' && all.join().split(word).length > count ? all : undefined)
    })
  }

  /** Without the line break that etcd sends as a chunk of its own after a large response. */
  #pieces(): string[] {
    const [, head = '', body = ''] = /^(.*?)\r\n\r\n(.*)$/s.exec(this.#received) ?? []
    if (!head.includes('chunked')) return body.split('\n').slice(0, -1)
    const chunks: string[] = []
    for (let at = 0; body.includes('\r\n', at);) {
      const start = body.indexOf('\r\n', at) + 2
      const end = start + parseInt(body.slice(at, start), 16)
      if (end + 2 > body.length) break
      assert.equal(body.slice(end, end + 2), '\r\n')
      chunks.push(body.slice(start, end))
      at = end + 2
    }
    return chunks.filter((chunk) => chunk !== '\n')
  }

  /** Waits for `count` v3 events. @returns the header's revision and the number of events of each response after the first */
  async responses(count: number): Promise<[revision: number, events: number][]> {
    return (await this.piecesWith('"kv"', count))
      .map((piece) => (JSON.parse(piece) as JsonResponse).result)
      .slice(1)
      .map(({ header, events = [] }) => [Number(header.revision), events.length])
  }
}

for (const [side, program] of [
  ['ours', ourServer()],
  ['etcd', oracle],
] as const) {
  void describe(side, { skip: program === oracle && skipWithoutOracle }, () => {
    const scope = new ManualScope()
    let server: ServerProcess
    let client: GrpcClient
    before(async () => {
      server = await ServerProcess.start(scope, { program })
      client = new GrpcClient(server.endpoint)
      freeAfter(scope, () => client.close())
    })
    after(() => scope.end())

    /** Makes 40 revisions concurrently, which the server applies in a few groups. @returns each with its number of events */
    async function burst(prefix: string): Promise<[revision: number, events: number][]> {
      const writes = Array.from({ length: 40 }, async (_, i): Promise<[number, number]> => {
        const value = Buffer.alloc(i % 10 === 9 ? 20_000 : i)
        const success = Array.from({ length: 1 + (i % 3) }, (_, k) => ({
          request: { case: 'requestPut', value: { key: Buffer.from(`${prefix}/${i}/${k}`), value } } as const,
        }))
        return [(await client.call(Txn, { success })).header!.revision, success.length]
      })
      return (await Promise.all(writes)).toSorted(([a], [b]) => a - b)
    }

    const eventsIn = (responses: [number, number][]): number =>
      responses.reduce((sum, [, events]) => sum + events, 0)

    for (const route of side === 'ours' ? ['gRPC', 'the gRPC proxy'] : ['gRPC']) {
      void test(`each revision is a response of its own over ${route}`, async (t) => {
        const endpoint = route === 'gRPC' ? server.endpoint : await startGrpcProxy(t, [server])
        // The ids have three sizes, and some have the same one.
        const watchers = [
          [0n, 1n, 2n],
          [0n, 300n, 2n],
        ].flatMap((ids) => {
          const stream = new RawWatchStream(t, endpoint)
          for (const watchId of ids) stream.send(watchCreate({ key: 'a/', rangeEnd: 'a0', watchId }))
          return ids.map((id) => ({ stream, id }))
        })
        for (const { stream, id } of watchers) await stream.until('creation', () => stream.of(id).length > 0)
        const expected = await burst('a')
        for (const { stream, id } of watchers) {
          await stream.until('all events', () => stream.eventsOf(id).length === eventsIn(expected))
          const [, ...responses] = stream.of(id)
          assert.deepEqual(
            responses.map(({ revision, events }) => [revision, events.length]),
            expected,
          )
          for (const { revision, events } of responses)
            assert.ok(events.every(({ kv }) => kv.modRevision === revision))
        }
      })
    }

    void test('each revision is a chunk of its own through the gateway', async (t) => {
      const watch = new WireWatch(t, server.clientPort, watchRequest('b'))
      await watch.responses(0)
      const expected = await burst('b')
      assert.deepEqual(await watch.responses(eventsIn(expected)), expected)
    })

    /** Makes a revision for each item, with a put of each of its keys. @returns the last revision */
    async function fill(items: readonly (readonly string[])[], bytes: number): Promise<number> {
      let last = 0
      for (let at = 0; at < items.length; at += 100) {
        const writes = items.slice(at, at + 100).map(async (keys) => {
          const success = keys.map((key) => ({
            request: {
              case: 'requestPut',
              value: { key: Buffer.from(key), value: Buffer.alloc(bytes) },
            } as const,
          }))
          last = Math.max((await client.call(Txn, { success })).header!.revision, last)
        })
        await Promise.all(writes)
      }
      return last
    }

    // One client stops at the event that has the header's revision. Another resumes after the header's revision.
    void test("a replay comes in responses of 1,000 revisions, each with the store's revision", async (t) => {
      const first = (await fill([['other']], 0)) + 1
      await fill(
        Array.from({ length: 300 }, (_, i) => [`large/${i}`, `rare/${i}`, `rare/${i}/`]),
        2048,
      )
      const later =
        (await fill(
          Array.from({ length: 300 }, () => ['many/a', 'many/b']),
          300,
        )) + 1
      const others = Array.from({ length: 100 }, (_, i) => `other/${i}`)
      await fill(
        Array.from({ length: 70 }, () => others),
        0,
      )
      await fill(
        Array.from({ length: 1800 }, () => ['many/a', 'many/b']),
        300,
      )
      await fill([['rare/last']], 0)
      const newest = await fill([['other']], 0)
      const watchers = [
        { prefix: 'large', startRevision: first, sizes: [300] },
        { prefix: 'rare', startRevision: first, sizes: [601] },
        { prefix: 'many', startRevision: first, sizes: [2000, 2000, 200] },
        { prefix: 'many', startRevision: later, sizes: [2000, 1600] },
      ].map((watcher) => ({
        ...watcher,
        expected: watcher.sizes.map((size): [number, number] => [newest, size]),
      }))

      for (const endpoint of [
        server.endpoint,
        ...(side === 'ours' ? [await startGrpcProxy(t, [server])] : []),
      ]) {
        const stream = new RawWatchStream(t, endpoint)
        for (const { prefix, startRevision } of watchers)
          stream.send(watchCreate({ key: `${prefix}/`, rangeEnd: `${prefix}0`, startRevision }))
        for (const [i, { expected }] of watchers.entries()) {
          await stream.until('all events', () => stream.eventsOf(BigInt(i)).length === eventsIn(expected))
          const [, ...responses] = stream.of(BigInt(i))
          assert.deepEqual(
            responses.map(({ revision, events }) => [revision, events.length]),
            expected,
          )
        }
      }
      for (const { prefix, startRevision, expected } of watchers) {
        const watch = new WireWatch(t, server.clientPort, watchRequest(prefix, { startRevision }))
        assert.deepEqual(await watch.responses(eventsIn(expected)), expected)
      }
    })

    void test('a replay in JSON is not split at the size that gRPC clients accept', async (t) => {
      const startRevision = (await fill([['other']], 0)) + 1
      const newest = await fill(
        Array.from({ length: 50 }, (_, i) => [`huge/${i}`]),
        100_000,
      )
      const watch = new WireWatch(t, server.clientPort, watchRequest('huge', { startRevision }))
      assert.deepEqual(await watch.responses(50), [[newest, 50]])

      const webSocket = new WebSocket(`ws://127.0.0.1:${server.clientPort}/v3/watch`)
      freeAfter(t, () => webSocket.terminate())
      const messages: Buffer[] = []
      webSocket.on('message', (message: Buffer) => messages.push(message))
      await once(webSocket, 'open')
      webSocket.send(createRequest('huge', startRevision))
      while (messages.length < 2) await once(webSocket, 'message')
      assert.equal((JSON.parse(messages[1]!.toString()) as JsonResponse).result.events!.length, 50)
    })

    void test('a large response is one WebSocket frame, also while the client sends pings', async (t) => {
      const webSocket = new WebSocket(`ws://127.0.0.1:${server.clientPort}/v3/watch`)
      freeAfter(t, () => webSocket.terminate())
      const wire: Buffer[] = []
      const messages: Buffer[] = []
      webSocket.on('message', (message: Buffer) => messages.push(message))
      webSocket.on('upgrade', ({ socket }) =>
        webSocket.once('open', () => socket.on('data', (bytes: Buffer) => wire.push(bytes))),
      )
      await once(webSocket, 'open')
      webSocket.send(createRequest('e'))
      await once(webSocket, 'message')
      webSocket.on('pong', () => webSocket.ping()).ping()
      const sizes = [1_400_000, 1, 140_000, 1_400_000]
      for (const bytes of sizes)
        await client.call(Put, { key: Buffer.from('e/'), value: Buffer.alloc(bytes) })
      while (messages.length <= sizes.length) await once(webSocket, 'message')
      webSocket.send('{"progress_request":{}}')
      await Promise.all([once(webSocket, 'message'), once(webSocket, 'pong')])
      // The header of a second frame would interrupt the message.
      const received = Buffer.concat(wire)
      assert.deepEqual(
        messages.map((message) => [
          (JSON.parse(message.toString()) as JsonResponse).result.events?.length ?? 0,
          received.includes(message),
        ]),
        [0, 1, 1, 1, 1, 0].map((events) => [events, true]),
      )
    })

    for (const version of ['1.1', '1.0']) {
      void test(`a large response is one piece in HTTP/${version}, and the next one follows`, async (t) => {
        const prefix = `c${version}`
        const put = async (name: string, bytes: number): Promise<number> => {
          const request = { key: Buffer.from(`${prefix}/${name}`), value: Buffer.alloc(bytes) }
          return (await client.call(Put, request)).header!.revision
        }
        const names = Array.from({ length: 100 }, (_, i) => String(i).padEnd(1000))
        const revisions = await Promise.all(names.map((name) => put(name, 0)))
        const watch = new WireWatch(t, server.clientPort, watchRequest(prefix, { startRevision: 1, version }))
        await watch.responses(100)
        const last = Math.max(...revisions)
        await put('large', 1_000_000)
        await client.call(DeleteRange, rangeOf(prefix))
        await put('small', 1)
        assert.deepEqual(await watch.responses(203), [
          [last, 100],
          [last + 1, 1],
          [last + 2, 101],
          [last + 3, 1],
        ])
      })
    }
  })
}

void test('each event of a v2 stream is a chunk of its own', async (t) => {
  const { clientPort, clientUrl } = await ServerProcess.start(t)
  // Two HTTP servers share the port, and these headers decide which one responds.
  const watches = ['keep-alive', 'close'].map((connection) => {
    const head = `GET /v2/keys/a?wait=true&stream=true HTTP/1.1\r\nHost: a\r\nConnection: ${connection}`
    return new WireWatch(t, clientPort, `${head}\r\n\r\n`)
  })
  for (const watch of watches) await watch.piecesWith('"action"', 0)
  await Promise.all(Array.from({ length: 40 }, () => fetch(`${clientUrl}/v2/keys/a`, { method: 'PUT' })))
  for (const watch of watches) assert.equal((await watch.piecesWith('"action"', 40)).length, 40)
})
