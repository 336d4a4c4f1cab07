import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Account, MemoryBudget, RequestMemory } from '@etcd-ts/grpc'
import { unpooled } from '@etcd-ts/platform/unpooled'
import { SocketBacklog } from './socket-backlog.ts'

/** The memory of a received chunk beyond its bytes. */
const CHUNK_BYTES = 256
/** The request and response objects of node:http, and the call that serves them. */
const REQUEST_BYTES = 6 * 1024
/** The memory of a header's name or value beyond its characters. */
const HEADER_BYTES = 48

const LONG_TEXT_CHARS = 64 * 1024

const connections = new WeakMap<Socket, MeteredConnection>()

/**
 * Charges an HTTP/1.1 or WebSocket connection to the `MemoryBudget`. It measures at the socket, so it covers what the
 * parsers of node:http and ws buffer too: input counts until its request has ended or has `consumed` it, and output
 * until the kernel has taken it. Requests are served one at a time, so they share this object.
 */
export class MeteredConnection implements RequestMemory {
  readonly account: Account
  #inputBytes = 0
  /** The received bytes among `#inputBytes` that no `consumedFrame` has accounted for. */
  #payloadBytes = 0
  #openRequests = 0
  /** The newest request, while it is open. */
  #newest: IncomingMessage | undefined
  /** The part of `#inputBytes` that arrived after the newest request: unfinished headers, which outlast that request. */
  #headBytes = 0

  private constructor(socket: Socket, account: Account) {
    this.account = account
    const backlog = new SocketBacklog(socket, account)
    const write = socket.write.bind(socket) as (...args: unknown[]) => boolean
    socket.write = (data: string | Uint8Array, encoding?: unknown, done?: unknown) => {
      // A string would stay on the heap until it is sent, next to the encoded copy that Node makes.
      const isLong = typeof data === 'string' && data.length > LONG_TEXT_CHARS
      const named = typeof encoding === 'string' ? (encoding as BufferEncoding) : undefined
      // Behind a backlog, each frame header of `ws` would keep a slab alive.
      if (typeof data !== 'string' && socket.writableLength > 0) data = unpooled(data)
      const acceptsMore = write(isLong ? Buffer.from(data as string, named) : data, encoding, done)
      if (!acceptsMore) backlog.update()
      return acceptsMore
    }
  }

  /** Call this whenever a server has taken the socket: node:http bypasses the `data` listeners that it finds. */
  static attach(socket: Socket, budget: MemoryBudget): MeteredConnection {
    let connection = connections.get(socket)
    if (connection === undefined)
      connections.set(socket, (connection = new MeteredConnection(socket, budget.accountOf(socket))))
    socket.off('data', connection.#onData).prependListener('data', connection.#onData)
    return connection
  }

  static of(socket: Socket): MeteredConnection | undefined {
    return connections.get(socket)
  }

  readonly #onData = ({ length }: Buffer): void => {
    this.#inputBytes += length + CHUNK_BYTES
    this.#payloadBytes += length
    if (this.#newest?.complete === true) this.#headBytes += length + CHUNK_BYTES
    this.account.budget.reads.spend(this.account.socket, length)
    this.account.charge(length + CHUNK_BYTES)
  }

  /** Charges a request of node:http until its response closes. @param response undefined for a WebSocket */
  open(request: IncomingMessage, response?: ServerResponse): void {
    const { url = '', rawHeaders } = request
    let bytes = REQUEST_BYTES + url.length
    for (const { length } of rawHeaders) bytes += HEADER_BYTES + length
    this.account.charge(bytes)
    this.#openRequests++
    this.#newest = response && request
    this.#headBytes = 0
    response?.on('close', () => {
      this.account.charge(-bytes)
      this.#openRequests--
      if (this.#newest === request) this.#newest = undefined
      // The input of pipelined requests cannot be told apart, so each is taken to have held an equal part.
      this.#release(Math.ceil((this.#inputBytes - this.#headBytes) / (this.#openRequests + 1)))
    })
  }

  hold(bytes: number): void {
    this.account.charge(bytes)
  }

  /** @param keptBytes input that is still held, for the requests that follow */
  consumed(keptBytes = 0): void {
    if (this.#openRequests > 1) return
    this.#release(this.#inputBytes - this.#headBytes - keptBytes)
    this.#payloadBytes = keptBytes
  }

  /**
   * Reports a WebSocket control frame. Input is released only if all of it consists of such frames, because a fragment
   * of a message keeps its whole chunk alive.
   */
  consumedFrame(bytes: number): void {
    this.#payloadBytes -= bytes
    if (this.#payloadBytes <= 0) this.consumed()
  }

  #release(bytes: number): void {
    this.#inputBytes -= bytes
    this.account.charge(-bytes)
  }

  spare(): void {
    this.account.renewsLeases = true
  }
}
