import type { Server } from 'node:http'
import type { Socket } from 'node:net'
import type { Clock } from '@etcd-ts/platform'
import type { HttpRequest, HttpResponse } from './messages.ts'
import { ConnectionOutput, PlainOutput } from './plain-output.ts'
import { PLAIN_BODY_BYTES_MAX, PlainHeads, PlainRequest } from './plain-request.ts'
import { PlainResponse } from './plain-response.ts'

const NOTHING: Buffer = Buffer.alloc(0)
/** Bytes of further requests that may wait while one is answered. */
const HELD_BYTES_MAX = PLAIN_BODY_BYTES_MAX

export interface PlainServerOptions {
  /** Targets that are answered here begin with this. */
  readonly prefix: string
  readonly handle: (request: HttpRequest, response: HttpResponse) => void
  /** Gets every connection whose next request is not plain, or for another target, with not a byte read of that. */
  readonly fallback: Server
  /** A connection that is quiet for so long between two requests, or within one, is closed. */
  readonly idleTimeoutMs: number
  readonly clock: Clock
}

/**
 * Answers the plain requests of HTTP/1.1 connections without node:http, which takes three quarters of a small request's time.
 * The first request of another kind takes its connection to node:http, for good.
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

  /** Closes the connections that wait for a request. */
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
  readonly #heads = new PlainHeads()
  /** What has been read and not been answered. */
  #held = NOTHING
  #response: PlainResponse | undefined
  /** Requests are being taken, so that the end of an answer need not take the next one. */
  #isTaking = false
  /** Nothing is read or answered after this request. */
  #isLast = false

  constructor(output: ConnectionOutput, options: PlainServerOptions, onLeft: () => void) {
    this.#socket = output.socket
    this.#output = output
    this.#options = options
    this.#onLeft = onLeft
  }

  readonly #onData = (chunk: Buffer): void => {
    this.#held = this.#held.length === 0 ? chunk : Buffer.concat([this.#held, chunk])
    if (this.#response === undefined) this.#take()
    else if (this.#held.length > HELD_BYTES_MAX) this.#socket.pause()
  }

  /** A client that has ended its side gets the answer that it waits for, but no events without an end. */
  readonly #onEnd = (): void => {
    this.#isLast = true
    if (this.#response === undefined) this.#socket.end()
    else if (this.#response.headersSent) this.close()
  }

  readonly #onError = (): void => this.close()

  readonly #onTimeout = (): void => {
    if (this.#response === undefined) this.close()
  }

  readonly #onDrain = (): void => {
    this.#response?.emit('drain')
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

  /** Answers the requests that are held, one after another. */
  #take(): void {
    this.#isTaking = true
    while (this.#held.length > 0 && this.#response === undefined && !this.#isLast) {
      const head = this.#heads.read(this.#held)
      if (head === undefined || !head.url.startsWith(this.#options.prefix)) {
        this.#handOff()
        break
      }
      const bodyFrom = head.headBytes
      const end = bodyFrom + head.bodyBytes
      if (this.#held.length < end) break
      const body = this.#held.subarray(bodyFrom, end)
      // Nothing held is nothing kept: a part of a chunk would keep all of it.
      this.#held = this.#held.length === end ? NOTHING : this.#held.subarray(end)
      const request = new PlainRequest(head, this.#socket)
      const response = new PlainResponse(this.#output, head.method === 'HEAD', () => this.#onResponseEnd())
      this.#response = response
      this.#options.handle(request, response)
      request.emitBody(body)
    }
    this.#isTaking = false
  }

  #onResponseEnd(): void {
    this.#response?.emit('close')
    this.#response = undefined
    if (this.#isLast) {
      this.#output.flush()
      this.#socket.end()
      return
    }
    if (this.#socket.isPaused()) this.#socket.resume()
    if (!this.#isTaking && this.#held.length > 0) this.#take()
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
