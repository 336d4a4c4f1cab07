import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import { UNARY_SUBPROTOCOL } from '@etcd-ts/api'
import type { Barrier } from '@etcd-ts/platform'
import { type RawData, type WebSocket, WebSocketServer } from 'ws'
import { hadBareNewline } from './bare-newlines.ts'
import type { CallHead, Ending, Exchange, ExchangeLimits } from './exchange.ts'
import type { ValueSink } from './json-body.ts'
import { JsonSplitter } from './json-splitter.ts'
import { MeteredConnection } from './metered-connection.ts'
import { respondToPings } from './pongs.ts'
import { serveUnarySocket } from './unary-socket.ts'
import { rejectWebSocket } from './upgrade.ts'

/** Close code from RFC 6455, 7.4.1. */
const NORMAL_CLOSURE = 1000
const INTERNAL_ERROR = 1011
/** The header and mask of a client's control frame. */
const CONTROL_FRAME_BYTES = 6
/** The first byte of a frame that holds a whole text message. */
const WHOLE_TEXT = 0x81

/** The header of a server's frame (RFC 6455, 5.2), whose length must have its shortest encoding. */
function frameHeader(bytes: number): Buffer {
  if (bytes < 126) return Buffer.of(WHOLE_TEXT, bytes)
  if (bytes < 2 ** 16) return Buffer.of(WHOLE_TEXT, 126, bytes >> 8, bytes & 0xff)
  const header = Buffer.concat([Buffer.of(WHOLE_TEXT, 127), Buffer.alloc(8)])
  header.writeBigUInt64BE(BigInt(bytes), 2)
  return header
}

/**
 * A gateway call over a WebSocket. Each client message holds one or more requests, and each response is one message.
 * A message is one frame, as in etcd, because some clients do not join fragments. `ws` needs a whole frame in
 * memory, so a large one is written past it.
 */
export class WebSocketExchange implements Exchange {
  readonly head: CallHead
  onDrain: (() => void) | undefined
  onGone: (() => void) | undefined

  readonly #webSocket: WebSocket
  readonly #socket: Socket
  #hasRequest = false
  /** The rest of a message with several requests, while the service is paused. */
  readonly #unread: JsonSplitter[] = []
  #sink: ValueSink | undefined
  /** What the announced frame still lacks. Meanwhile nothing is read, or `ws` would put a pong or close frame inside it. */
  #frameBytesLeft: number | undefined

  constructor(
    webSocket: WebSocket,
    { socket }: IncomingMessage,
    head: CallHead,
    { stallTimeoutMs }: ExchangeLimits,
  ) {
    this.#webSocket = webSocket
    this.#socket = socket
    this.head = head
    // Disconnect a client that stops reading, or that never sends a request.
    socket.setTimeout(stallTimeoutMs, () => {
      if (!this.#hasRequest || socket.writableLength > 0) socket.destroy()
    })
    socket.on('drain', () => this.onDrain?.())
    webSocket.on('close', () => this.onGone?.())
  }

  readOne(onText: (text: string) => void): void {
    this.#onText((text) => {
      const { memory } = this.head
      memory?.consumed()
      if (this.#hasRequest) return
      this.#hasRequest = true
      memory?.hold(text.length)
      onText(text)
    })
  }

  readAll(sink: ValueSink): void {
    this.#sink = sink
    this.#onText((text) => {
      this.#hasRequest = true
      const values = new JsonSplitter()
      values.push(text)
      this.#unread.push(values)
      this.#pump()
    })
  }

  /** Passes requests to the sink until it pauses. One message can hold a million of them. */
  #pump(): void {
    const sink = this.#sink
    if (sink === undefined) return
    while (this.#unread.length > 0 && !sink.paused) {
      const values = this.#unread[0]!
      const text = sink.ended ? undefined : (values.next() ?? values.rest())
      if (text === undefined) this.#unread.shift()
      else sink.onValue(text)
    }
    if (sink.paused) this.#webSocket.pause()
    else this.head.memory?.consumed()
  }

  /** Skips blank messages, which some clients send as keepalives. */
  #onText(take: (text: string) => void): void {
    this.#webSocket.on('message', (data: RawData) => {
      const text = (data as Buffer).toString()
      if (text.trim() !== '') take(text)
      else if (this.#unread.length === 0) this.head.memory?.consumed()
    })
  }

  resume(): void {
    if (this.#frameBytesLeft === undefined) this.#webSocket.resume()
    this.#pump()
  }

  get bufferedBytes(): number {
    return this.#webSocket.bufferedAmount
  }

  get needsDrain(): boolean {
    return this.#socket.writableNeedDrain
  }

  write(json: string): boolean {
    // As in node:http, the responses of one tick share a system call.
    if (this.#socket.writableCorked === 0) {
      this.#socket.cork()
      process.nextTick(() => this.#socket.uncork())
    }
    if (this.#frameBytesLeft === undefined) this.#webSocket.send(json)
    else this.#endFrame(json)
    return !this.#socket.writableNeedDrain
  }

  announce(bytes: number): void {
    if (this.#webSocket.readyState !== this.#webSocket.OPEN) return
    this.#webSocket.pause()
    this.#socket.write(frameHeader(bytes))
    this.#frameBytesLeft = bytes
  }

  writePart(text: string): boolean {
    if (this.#frameBytesLeft === undefined) this.#webSocket.send(text, { fin: false })
    else {
      this.#frameBytesLeft -= Buffer.byteLength(text)
      this.#socket.write(text)
    }
    return !this.#socket.writableNeedDrain
  }

  #endFrame(text: string): void {
    if (this.#frameBytesLeft !== Buffer.byteLength(text))
      throw new Error('a response does not have its announced size')
    this.#socket.write(text)
    this.#frameBytesLeft = undefined
    if (this.#sink?.paused !== true) this.#webSocket.resume()
  }

  end({ body }: Ending): void {
    if (body !== '') this.write(body)
    this.#close(NORMAL_CLOSURE)
  }

  abort(): void {
    this.#close(INTERNAL_ERROR)
  }

  #close(code: number): void {
    this.#sink = undefined
    this.#unread.length = 0
    if (this.#frameBytesLeft !== undefined) return this.#webSocket.terminate()
    // A paused socket would not read the client's close frame, and stay open until the timeout of 30 seconds.
    this.#webSocket.resume()
    this.#webSocket.close(code)
  }
}

function meter(webSocket: WebSocket, request: IncomingMessage): MeteredConnection | undefined {
  const memory = MeteredConnection.of(request.socket)
  memory?.open(request)
  memory?.consumed()
  const onControlFrame = ({ length }: Buffer): void => memory?.consumedFrame(CONTROL_FRAME_BYTES + length)
  webSocket.on('ping', onControlFrame).on('pong', onControlFrame)
  return memory
}

/** Selects the handshake headers that become metadata: the credentials, Origin and Referer. */
function headOf({ url, headers, socket }: IncomingMessage): CallHead {
  const { origin, referer } = headers
  const rawHeaders = Object.entries({ authorization: authorizationOf(headers), origin, referer }).flatMap(
    ([name, value]) => (value === undefined ? [] : [name, value]),
  )
  return { url, headers: {}, rawHeaders, socket }
}

/** Browsers cannot set Authorization on a WebSocket, so the token may come in a cookie or in the subprotocol list. */
function authorizationOf(headers: IncomingMessage['headers']): string | undefined {
  // Unary calls have the credentials that a POST would have: a proxy may add the header, and a cookie is the application's own.
  const isUnary = subprotocolOf(headers) === UNARY_SUBPROTOCOL
  if (isUnary && headers.authorization !== undefined && !headers.authorization.startsWith('Basic '))
    return headers.authorization
  const cookie = isUnary ? '' : headers.cookie
  const token =
    /(?:^|;\s*)token="?([^;"]*)/.exec(cookie ?? '')?.[1] ??
    /Bearer,(.*)$/.exec(headers['sec-websocket-protocol'] ?? '')?.[1]?.trim()
  return token === undefined || token === '' ? undefined : `Bearer ${token}`
}

/** A pseudo-subprotocol, which is followed in the list by an auth token. */
const BEARER = 'Bearer'

export function subprotocolOf(headers: IncomingMessage['headers']): string | undefined {
  return [UNARY_SUBPROTOCOL, BEARER].find((name) => headers['sec-websocket-protocol']?.startsWith(name))
}

export class GatewayWebSockets {
  readonly #server: WebSocketServer
  readonly #limits: ExchangeLimits
  readonly #barrier: Barrier

  /** A client that sends a message larger than `limits.requestBytesMax` is disconnected. */
  constructor(limits: ExchangeLimits, barrier: Barrier) {
    this.#barrier = barrier
    this.#limits = limits
    this.#server = new WebSocketServer({
      noServer: true,
      maxPayload: limits.requestBytesMax,
      perMessageDeflate: false,
      autoPong: false,
      handleProtocols: (_names, request) => subprotocolOf(request.headers) ?? false,
    })
    this.#server.on('wsClientError', (_error, socket, { method }) =>
      rejectWebSocket(socket, method === 'GET' ? 400 : 405),
    )
  }

  accept(request: IncomingMessage, head: Buffer, onCall: (exchange: Exchange) => void): void {
    if (hadBareNewline(request.socket)) return rejectWebSocket(request.socket, 400)
    this.#server.handleUpgrade(request, request.socket, head, (webSocket) => {
      this.#barrier.guardEvents(webSocket, () => webSocket.close(INTERNAL_ERROR))
      webSocket.on('error', () => undefined) // `close` follows
      respondToPings(webSocket)
      const callHead = { ...headOf(request), memory: meter(webSocket, request) }
      if (webSocket.protocol === UNARY_SUBPROTOCOL)
        serveUnarySocket(webSocket, request, callHead, { ...this.#limits, barrier: this.#barrier }, onCall)
      else onCall(new WebSocketExchange(webSocket, request, callHead, this.#limits))
    })
  }

  close(): void {
    for (const webSocket of this.#server.clients) webSocket.terminate()
  }
}
