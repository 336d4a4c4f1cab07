// Turns requests into the bytes of each protocol.
import {
  END_HEADERS,
  END_STREAM,
  FrameType,
  OPENING,
  frame,
  grpcMessage,
  headerBlock,
  uint32,
} from '../common/http2-frames.ts'
import type { Header } from './odd-values.ts'

export type Protocol = 'gRPC' | 'HTTP/1.1' | 'HTTP/2' | 'WebSocket'

/** Requests that share a connection: pipelined, on concurrent streams, or as the messages of a WebSocket. */
export interface Requests {
  readonly protocol: Protocol
  readonly method: string
  readonly path: string
  /** These replace the protocol's usual headers of the same name. */
  readonly headers: readonly Header[]
  /** One for each request. */
  readonly bodies: readonly Buffer[]
  /** Whether the client leaves its side open, where the protocol allows it. */
  readonly staysOpen: boolean
}

/** What a client sends on a connection, in order. */
export interface Script {
  /** Everything before the last request. */
  readonly opening: Buffer
  readonly head: Buffer
  readonly body: Buffer
  /** Cancels the requests without closing the connection. */
  readonly cancellation: Buffer
}

const NOTHING = Buffer.alloc(0)
const FRAME_BYTES_MAX = 16_384
const CANCEL = 8

export const isHttp2 = (protocol: Protocol): boolean => protocol === 'gRPC' || protocol === 'HTTP/2'

export function scriptOf(requests: Requests): Script {
  if (isHttp2(requests.protocol)) return http2Script(requests)
  return requests.protocol === 'WebSocket' ? webSocketScript(requests) : http1Script(requests)
}

function withUsual(usual: Readonly<Record<string, string>>, headers: readonly Header[]): Header[] {
  return [...Object.entries(usual).filter(([name]) => !headers.some(([own]) => own === name)), ...headers]
}

function http1Head({ method, path, headers }: Requests, usual: Readonly<Record<string, string>>): Buffer {
  const lines = withUsual({ host: '127.0.0.1', ...usual }, headers).map(
    ([name, value]) => `${name}: ${value}`,
  )
  return Buffer.from([`${method} ${path} HTTP/1.1`, ...lines, '', ''].join('\r\n'), 'latin1')
}

function http1Script(requests: Requests): Script {
  const { bodies, staysOpen } = requests
  const opening = Buffer.concat(
    bodies
      .slice(0, -1)
      .flatMap((body) => [http1Head(requests, { 'content-length': `${body.length}` }), body]),
  )
  const last = bodies.at(-1)!
  const head = http1Head(
    requests,
    staysOpen
      ? { 'transfer-encoding': 'chunked' }
      : { 'content-length': `${last.length}`, connection: 'close' },
  )
  const chunk = [Buffer.from(`${last.length.toString(16)}\r\n`), last, Buffer.from('\r\n')]
  const body = staysOpen ? Buffer.concat(chunk) : last
  return { opening, head, body, cancellation: Buffer.from('0\r\n\r\n') }
}

function webSocketScript(requests: Requests): Script {
  const head = http1Head(requests, {
    connection: 'Upgrade',
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': Buffer.alloc(16).toString('base64'),
  })
  const body = Buffer.concat(requests.bodies.map((message) => webSocketFrame(1, message)))
  return { opening: NOTHING, head, body, cancellation: webSocketFrame(8, NOTHING) }
}

/** A final frame, whose mask is zero (RFC 6455, 5.2). */
function webSocketFrame(opcode: number, payload: Buffer): Buffer {
  const { length } = payload
  const size =
    length < 126
      ? [0x80 | length]
      : length < 65_536
        ? [0xfe, length >> 8, length & 0xff]
        : [0xff, ...uint32(0), ...uint32(length)]
  return Buffer.concat([Buffer.of(0x80 | opcode, ...size), uint32(0), payload])
}

function http2Script({ protocol, method, path, headers, bodies, staysOpen }: Requests): Script {
  const pseudo = { ':method': method, ':scheme': 'http', ':path': path, ':authority': '127.0.0.1' }
  const grpc = protocol === 'gRPC' && { 'content-type': 'application/grpc', te: 'trailers' }
  const block = headerBlock(withUsual({ ...pseudo, ...grpc }, headers))
  const streams = bodies.map((body, i) => {
    const id = 2 * i + 1
    const head = framesOf(block, (piece, isFirst, isLast) =>
      frame(isFirst ? FrameType.headers : FrameType.continuation, isLast ? END_HEADERS : 0, id, piece),
    )
    const data = framesOf(grpc ? grpcMessage(body) : body, (piece, _, isLast) =>
      frame(FrameType.data, isLast && !staysOpen ? END_STREAM : 0, id, piece),
    )
    return { head, data, reset: frame(FrameType.reset, 0, id, uint32(CANCEL)) }
  })
  return {
    opening: Buffer.concat([OPENING, ...streams.slice(0, -1).flatMap(({ head, data }) => [head, data])]),
    head: streams.at(-1)!.head,
    body: streams.at(-1)!.data,
    cancellation: Buffer.concat(streams.map(({ reset }) => reset)),
  }
}

function framesOf(
  bytes: Buffer,
  encode: (piece: Buffer, isFirst: boolean, isLast: boolean) => Buffer,
): Buffer {
  const count = Math.max(1, Math.ceil(bytes.length / FRAME_BYTES_MAX))
  const pieceAt = (i: number): Buffer => bytes.subarray(i * FRAME_BYTES_MAX, (i + 1) * FRAME_BYTES_MAX)
  return Buffer.concat(Array.from({ length: count }, (_, i) => encode(pieceAt(i), i === 0, i === count - 1)))
}
