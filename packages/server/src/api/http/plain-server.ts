import type { Server } from 'node:http'
import type { Socket } from 'node:net'
import type { MemoryBudget } from '@etcd-ts/grpc'
import type { Barrier, Clock } from '@etcd-ts/platform'
import { unpooledConcat } from '@etcd-ts/platform/unpooled'
import type { HttpRequest, HttpResponse } from './messages.ts'
import { MeteredConnection } from './metered-connection.ts'
import { ConnectionOutput, PlainOutput } from './plain-output.ts'
import { PLAIN_BODY_BYTES_MAX, PlainHeads, PlainRequest } from './plain-request.ts'
import { PlainResponse } from './plain-response.ts'
import { sendInternalError } from './responses.ts'

const NOTHING: Buffer = Buffer.alloc(0)
/** The socket is paused when this many bytes of pipelined requests are waiting behind the current one. */
const HELD_BYTES_MAX = PLAIN_BODY_BYTES_MAX

export interface PlainServerOptions {
  /** Only request targets with this prefix are handled here. */
  readonly prefix: string
  readonly handle: (request: HttpRequest, response: HttpResponse) => void
  /**
   * Takes over a connection at its first request that is not plain or lacks the prefix, with that request unconsumed.
   */
  readonly fallback: Server
  /** A connection is closed after this long without data, between requests or in the middle of one. */
  readonly idleTimeoutMs: number
  readonly clock: Clock
  readonly barrier: Barrier
  readonly budget: MemoryBudget
}

/**
 * Serves plain HTTP/1.1 requests without node:http, which accounts for most of the CPU time of a small request. The
 * first request that is not plain moves its connection to node:http permanently.
 *
 * @see docs/internals/decisions/0012-plain-http-requests.md
 */
export class PlainServer {
  readonly #options: PlainServerOptions
  readonly #connections = new Set<PlainConnection>()
  readonly #output: PlainOutput

  constructor(options: PlainServerOptions) {
    this.#options = options
    this.#output = new PlainOutput(options.clock)
  }

  serve(socket: Socket): void {
    const connection = new PlainConnection(new ConnectionOutput(socket, this.#output), this.#options, () =>
      this.#connections.delete(connection),
    )
    this.#connections.add(connection)
    connection.start()
  }

  /** Closes idle connections now, and busy ones after their current response. */
  closeIdle(): void {
    for (const connection of this.#connections) connection.closeWhenIdle()
  }

  closeAll(): void {
    for (const connection of this.#connections) connection.close()
  }
}

class PlainConnection {
  readonly #socket: Socket
  readonly #output: ConnectionOutput
  readonly #options: PlainServerOptions
  readonly #onLeft: () => void
  readonly #memory: MeteredConnection
  readonly #heads = new PlainHeads()
  /** Received bytes that have not been parsed yet. */
  #held = NOTHING
  #response: PlainResponse | undefined
  /** True while `#take` runs, so that a response that completes synchronously does not re-enter it. */
  #isTaking = false
  /** The connection closes after the current response. */
  #isLast = false

  constructor(output: ConnectionOutput, options: PlainServerOptions, onLeft: () => void) {
    this.#socket = output.socket
    this.#output = output
    this.#options = options
    this.#onLeft = onLeft
    this.#memory = MeteredConnection.attach(output.socket, options.budget)
  }

  readonly #onData = (chunk: Buffer): void => {
    this.#held = this.#held.length === 0 ? chunk : unpooledConcat([this.#held, chunk])
    if (this.#isReady) this.#take()
    else if (this.#held.length > HELD_BYTES_MAX) this.#socket.pause()
  }

  /** After a half-close the client still gets its pending response, but a watch is closed. */
  readonly #onEnd = (): void => {
    this.#isLast = true
    this.#output.flush()
    if (this.#response === undefined) this.#socket.end()
    else if (this.#response.needsInput) this.close()
  }

  readonly #onError = (): void => this.close()

  readonly #onTimeout = (): void => {
    if (this.#response === undefined) this.close()
  }

  readonly #onDrain = (): void => {
    if (this.#response === undefined) this.#continue()
    else this.#response.emit('drain')
  }

  readonly #onClose = (): void => {
    this.#onLeft()
    this.#response?.emit('close')
  }

  start(): void {
    const socket = this.#socket
    socket.on('data', this.#onData)
    socket.on('end', this.#onEnd)
    socket.on('error', this.#onError)
    socket.on('close', this.#onClose)
    socket.on('drain', this.#onDrain)
    socket.setTimeout(this.#options.idleTimeoutMs)
    socket.on('timeout', this.#onTimeout)
    socket.resume()
  }

  closeWhenIdle(): void {
    this.#isLast = true
    if (this.#response === undefined) this.#socket.destroy()
  }

  close(): void {
    this.#socket.destroy()
  }

  /** Whether the next request may start. A client that does not read its responses gets no more of them. */
  get #isReady(): boolean {
    return this.#response === undefined && !this.#socket.writableNeedDrain
  }

  /** Handles buffered requests in order, until one does not complete synchronously. */
  #take(): void {
    this.#isTaking = true
    while (this.#held.length > 0 && this.#isReady && !this.#isLast) {
      const head = this.#heads.read(this.#held)
      if (head === undefined || !head.url.startsWith(this.#options.prefix)) {
        this.#handOff()
        return
      }
      const bodyFrom = head.headBytes
      const end = bodyFrom + head.bodyBytes
      if (this.#held.length < end) break
      const body = this.#held.subarray(bodyFrom, end)
      // Even an empty subarray would keep the whole chunk alive.
      this.#held = this.#held.length === end ? NOTHING : this.#held.subarray(end)
      const request = new PlainRequest(head, this.#socket)
      const response = new PlainResponse(this.#output, head.method === 'HEAD', () => this.#onResponseEnd())
      this.#response = response
      try {
        this.#options.handle(request, response)
        request.emitBody(body)
      } catch (error) {
        this.#options.barrier.fail(error, () => sendInternalError(response))
      }
    }
    this.#isTaking = false
    // Resuming after every response would read ahead without limit.
    if (this.#socket.isPaused() && (this.#isReady || this.#held.length <= HELD_BYTES_MAX))
      this.#socket.resume()
  }

  #onResponseEnd(): void {
    this.#response?.emit('close')
    this.#response = undefined
    if (this.#isLast) {
      this.#output.flush()
      this.#socket.end()
      return
    }
    this.#memory.consumed(this.#held.length)
    this.#continue()
  }

  #continue(): void {
    if (!this.#isReady) return
    if (!this.#isTaking) this.#take()
  }

  #handOff(): void {
    this.#output.flush()
    const socket = this.#socket
    socket.off('data', this.#onData)
    socket.off('end', this.#onEnd)
    socket.off('error', this.#onError)
    socket.off('close', this.#onClose)
    socket.off('drain', this.#onDrain)
    socket.off('timeout', this.#onTimeout)
    socket.setTimeout(0)
    socket.pause()
    socket.unshift(this.#held)
    this.#onLeft()
    this.#options.fallback.emit('connection', socket)
    socket.resume()
  }
}
