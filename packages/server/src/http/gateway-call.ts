import { type ServiceMethod, formatJson } from '@etcd-ts/api'
import { Code, type Status } from '@etcd-ts/grpc'
import { LocalCall, type LocalCallOptions, type LocalCaller } from '../rpc/local-call.ts'
import type { Scheduler, Task } from '@etcd-ts/platform'
import { statusOf } from '../rpc/respond.ts'
import type { Exchange } from './exchange.ts'
import { errorEnding, httpStatusOf, streamErrorBody } from './json-status.ts'
import { ChunkedJson } from './chunked-json.ts'

export interface GatewayCallOptions extends Omit<LocalCallOptions, 'path'> {
  /** Turns large messages into JSON. */
  readonly scheduler: Scheduler
}

/** The client's side of one call: turns what the service answers into JSON. */
export class GatewayCall implements LocalCaller {
  readonly call: LocalCall
  /** Set by the owner to learn, once, that the call has ended, however it did. */
  onDone: (() => void) | undefined

  readonly #method: ServiceMethod
  readonly #exchange: Exchange
  /** Whether the service has the call: its errors look different on a stream. */
  #started = false
  /** The answer of a unary call. */
  #body = '{}'
  readonly #scheduler: Scheduler
  /** Set while a large message of a stream is sent. Later messages and the end wait behind it. */
  #sending: Promise<unknown> | undefined
  /** Lets a large message go on, which waits for its client. */
  #resumeSending = (): void => undefined
  #isGone = false

  constructor(method: ServiceMethod, exchange: Exchange, options: GatewayCallOptions) {
    this.#method = method
    this.#exchange = exchange
    this.#scheduler = options.scheduler
    this.call = new LocalCall(this, { ...options, path: method.path })
    exchange.onDrain = () => {
      this.#resumeSending()
      if (this.#sending === undefined) this.call.drained()
    }
    exchange.onGone = () => {
      this.#isGone = true
      this.#resumeSending()
      if (this.call.ended) return
      this.call.cancel('disconnected')
      this.onDone?.()
    }
  }

  /** From now on the service answers. */
  begin(): void {
    this.#started = true
  }

  /**
   * Ends the call before it has reached its service.
   *
   * @param isLast whether the connection ends, too
   */
  reject(status: Status, isLast = false): void {
    if (this.call.ended) return
    this.call.cancel('cancelled')
    this.#exchange.end({ ...errorEnding(status), isLast })
    this.onDone?.()
  }

  onMessage(bytes: Uint8Array): boolean {
    const json = formatJson(this.#method.response.toJson(this.#method.response.decode(bytes)))
    if (!this.#method.serverStreaming) {
      this.#body = json
      return true
    }
    const write = (): boolean => this.#exchange.write(`{"result":${json}}`, this.call.headers)
    if (this.#sending === undefined) return write()
    this.#sendLater(write)
    return false
  }

  async onPieces(pieces: readonly Uint8Array[]): Promise<void> {
    try {
      const body = await this.#sendPieces('', pieces)
      if (body !== undefined) this.#exchange.end({ status: 200, body, trailers: this.call.trailers })
    } finally {
      this.onDone?.()
    }
  }

  onMessageInPieces(pieces: readonly Uint8Array[]): void {
    this.#sendLater(async () => {
      const rest = await this.#sendPieces('{"result":', pieces)
      if (rest !== undefined) this.#exchange.write(`${rest}}`, this.call.headers)
    })
  }

  /** Calls `send` when everything before it has been sent. The service may go on after the last one. */
  #sendLater(send: () => unknown): void {
    const sending: Promise<unknown> = (this.#sending ?? Promise.resolve())
      .then(send)
      .catch((error: unknown) => this.call.fail(statusOf(error)))
      .finally(() => {
        if (this.#sending !== sending) return
        this.#sending = undefined
        this.call.drained()
      })
    this.#sending = sending
  }

  /**
   * Turns one piece after the other into JSON, as fast as the client takes them, and lets other work in between.
   *
   * @param opening text before the message
   * @returns the end of the message, which is not sent yet; undefined if the client has gone
   */
  async #sendPieces(opening: string, pieces: readonly Uint8Array[]): Promise<string | undefined> {
    const json = new ChunkedJson(this.#method.response)
    for (const piece of pieces) {
      const text = await this.#scheduler.run(textOf(piece, json), { priority: 'request' })
      if (this.#isGone) return undefined
      const isTaken = this.#exchange.writePart(opening + text, this.call.headers)
      if (!isTaken) await new Promise<void>((resolve) => (this.#resumeSending = resolve))
      opening = ''
    }
    return this.#isGone ? undefined : opening + json.end()
  }

  bufferedBytes(): number {
    return this.#exchange.bufferedBytes
  }

  onEnd(status: Status, byService: boolean): void {
    if (this.#sending === undefined) this.#end(status, byService)
    else this.#sendLater(() => this.#end(status, byService))
  }

  #end(status: Status, byService: boolean): void {
    const { headers, trailers } = this.call
    const { code } = status
    if (this.#method.serverStreaming && this.#started) {
      const body = code === Code.Ok ? '' : streamErrorBody(status)
      this.#exchange.end({ status: httpStatusOf(code), body })
    } else if (code !== Code.Ok) {
      this.#exchange.end({ ...errorEnding(status), ...(byService && { trailers }) })
    } else {
      this.#exchange.end({ status: 200, body: this.#body, metadata: headers, trailers })
    }
    this.onDone?.()
  }

  onResume(): void {
    this.#exchange.resume()
  }
}

// oxlint-disable-next-line require-yield -- a single step: the client may have to read before the next one
function* textOf(piece: Uint8Array, json: ChunkedJson): Task<string> {
  return json.add(piece)
}
