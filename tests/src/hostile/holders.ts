// Clients that try to make a server hold memory. Each resolves once it has sent what it can; its connections stay open.
import { type ClientHttp2Session, type ClientHttp2Stream, connect as connectHttp2 } from 'node:http2'
import { type Socket, connect } from 'node:net'
import { type ServiceMethod, etcdserverpb } from '@etcd-ts/api'
import { GrpcClient } from '@etcd-ts/grpc'
import { grpcMessage } from '../common/http2-frames.ts'
import { KEY } from './messages.ts'
import { type Protocol, type Script, scriptOf } from './protocols.ts'
import { ignore, until } from './visit.ts'

const { KVService, WatchService } = etcdserverpb

/** The keys that the holders read. They sort before all keys that hostile clients write. */
export const DATA_PREFIX = 'data/'
const DATA_RANGE = { key: Buffer.from(DATA_PREFIX), rangeEnd: Buffer.from('data0'), limit: 2000n }
const LARGE_BYTES = 1_400_000
/** How long a holder waits for a server that has stopped reading from it. */
const STALL_MS = 1000

/** The connections of one holder to a plaintext client port on 127.0.0.1. */
export class Connections {
  readonly #port: number
  readonly #sockets: Socket[] = []

  constructor(port: number) {
    this.#port = port
  }

  socket(): Socket {
    const socket = connect({ host: '127.0.0.1', port: this.#port }).on('error', ignore)
    this.#sockets.push(socket)
    return socket
  }

  session(): ClientHttp2Session {
    const options = {
      createConnection: () => this.socket(),
      maxSessionMemory: 1000,
      peerMaxConcurrentStreams: 1e5,
    }
    return connectHttp2(`http://127.0.0.1:${this.#port}`, options).on('error', ignore)
  }

  /** Opens a connection that sends `bytes` and never reads. */
  async send(...bytes: readonly Buffer[]): Promise<void> {
    const socket = this.socket()
    for (const part of bytes) socket.write(part)
    await until(socket, socket.writableNeedDrain ? 'drain' : 'connect', () => true, STALL_MS)
  }

  close(): void {
    for (const socket of this.#sockets.splice(0)) socket.destroy()
  }
}

/** @param share scales the number of its streams or connections; at 1, most holders ask for hundreds of MiB */
export type Holder = (connections: Connections, share: number) => Promise<unknown>

function times<T>(count: number, make: (i: number) => T): T[] {
  return Array.from({ length: Math.ceil(count) }, (_, i) => make(i))
}

/** @returns undefined if the server has closed the connection */
function open(session: ClientHttp2Session, { path }: ServiceMethod): ClientHttp2Stream | undefined {
  if (session.closed || session.destroyed) return undefined
  const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' }
  return session.request(headers).on('error', ignore)
}

function write(stream: ClientHttp2Stream | undefined, bytes: Buffer): Promise<void> {
  return new Promise((resolve) => {
    if (stream === undefined) return resolve()
    const timer = setTimeout(resolve, STALL_MS)
    stream.write(bytes, () => resolve(clearTimeout(timer)))
  })
}

function call(session: ClientHttp2Session, method: ServiceMethod, message: Buffer): Promise<void> {
  return new Promise((resolve) => {
    const stream = open(session, method)
    if (stream === undefined) resolve()
    else stream.on('close', resolve).resume().end(message)
  })
}

export function script(protocol: Protocol, path: string, bodies: readonly Buffer[], padding = ''): Script {
  const method = protocol === 'WebSocket' ? 'GET' : 'POST'
  return scriptOf({ protocol, method, path, headers: [['padding', padding]], bodies, staysOpen: false })
}

export const whole = ({ opening, head, body }: Script): Buffer => Buffer.concat([opening, head, body])

/** A complete large request that stores nothing. */
const largeRange = (): Buffer =>
  grpcMessage(KVService.Range.request.encode({ key: Buffer.alloc(LARGE_BYTES, 'y'), serializable: true }))

function partialBodies(protocol: Protocol): Holder {
  return (connections, share) => {
    const { head, body } = script(protocol, '/v3/kv/put', [Buffer.alloc(LARGE_BYTES, ' ')])
    return Promise.all(times(300 * share, () => connections.send(head, body.subarray(0, -1))))
  }
}

function unreadRanges(protocol: Protocol, path: string, request: Buffer): Holder {
  return (connections, share) => {
    const bytes = whole(
      script(
        protocol,
        path,
        times(20, () => request),
      ),
    )
    return Promise.all(times(50 * share, () => connections.send(bytes)))
  }
}

function watchRequest(key: string, rangeEnd = ''): Buffer {
  const value = { key: Buffer.from(key), rangeEnd: Buffer.from(rangeEnd), prevKv: true }
  return Buffer.from(WatchService.Watch.request.encode({ requestUnion: { case: 'createRequest', value } }))
}

/** Keeps `inFlight` puts in flight on one connection while `goesOn` holds. */
export async function floodPuts(
  connections: Connections,
  inFlight: number,
  goesOn: () => boolean,
): Promise<void> {
  // With this many streams, node:http2 would be slower than the server.
  const client = new GrpcClient({ connect: () => connections.socket(), authority: '127.0.0.1' })
  const put = KVService.Put.request.encode({ key: Buffer.from(KEY), value: Buffer.alloc(100) })
  const send = async (): Promise<void> => {
    do await client.unary(KVService.Put.path, put).catch(ignore)
    while (goesOn())
  }
  await Promise.all(times(inFlight, send))
  client.close()
}

export const firstBytesOfMessages: Holder = async (connections, share) => {
  const [busy, slow, message] = [connections.session(), connections.session(), largeRange()]
  for (let i = 0; i < 1000 * share && !slow.destroyed; i++) {
    await call(busy, KVService.Range, message)
    await write(open(slow, KVService.Range), message.subarray(0, 15))
  }
}

export const holders: Readonly<Record<string, Holder>> = {
  'the first bytes of large messages, between complete ones': firstBytesOfMessages,
  'large messages without their last byte'(connections, share) {
    const sessions = times(10, () => connections.session())
    const message = largeRange().subarray(0, -1)
    return Promise.all(times(300 * share, (i) => write(open(sessions[i % 10]!, KVService.Range), message)))
  },
  'unfinished HTTP headers'(connections, share) {
    const { head } = script('HTTP/1.1', '/v3/kv/put', [Buffer.alloc(0)], 'a'.repeat(15_000))
    return Promise.all(times(1000 * share, () => connections.send(head.subarray(0, -4))))
  },
  'unfinished HTTP bodies': partialBodies('HTTP/1.1'),
  'unfinished WebSocket frames': partialBodies('WebSocket'),
  'unread gRPC responses': unreadRanges(
    'gRPC',
    KVService.Range.path,
    Buffer.from(KVService.Range.request.encode(DATA_RANGE)),
  ),
  'unread streamed ranges': unreadRanges(
    'gRPC',
    KVService.RangeStream.path,
    Buffer.from(KVService.RangeStream.request.encode(DATA_RANGE)),
  ),
  'unread JSON responses': unreadRanges(
    'HTTP/1.1',
    '/v3/kv/range',
    Buffer.from(`{"key":"${btoa(DATA_PREFIX)}","range_end":"${btoa('data0')}","limit":2000}`),
  ),
  'unread watches'(connections, share) {
    const bytes = whole(script('gRPC', WatchService.Watch.path, [watchRequest(KEY)]))
    return Promise.all(times(50 * share, () => connections.send(bytes)))
  },
  'many watchers'(connections, share) {
    const session = connections.session()
    const streams = times(20 * share, (stream) => {
      const requests = times(5000, (i) => grpcMessage(watchRequest(`y/${stream}/${i}/`.padEnd(500, 'y'))))
      return write(open(session, WatchService.Watch)?.resume(), Buffer.concat(requests))
    })
    return Promise.all(streams)
  },
  'many connections'(connections, share) {
    const bytes = whole(script('gRPC', KVService.Range.path, [Buffer.alloc(0)]))
    return Promise.all(times(3000 * share, () => connections.send(bytes)))
  },
  'many puts in flight': (connections, share) => floodPuts(connections, 20_000 * share, () => false),
}
