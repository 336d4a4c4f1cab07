import { Code, GrpcError, type StreamListener, type TransportStream } from '@etcd-ts/grpc/call'
import { errorIn, type GatewayMethod } from './gateway-method.ts'

/** RFC 6455: the purpose of the connection is fulfilled. */
const NORMAL_CLOSURE = 1000
/** Characters that may wait while delivery is paused. A browser goes on reading whatever happens to what it has read. */
const WAITING_LENGTH_MAX = 32 * 1024 * 1024

export interface WebStreamOptions {
  readonly method: GatewayMethod
  /** Host and port of the member. */
  readonly authority: string
  /** Each of them ends the stream. */
  readonly signals: readonly (AbortSignal | undefined)[]
  /** The connection has ended before the stream. */
  readonly onLost: () => void
}

/** A stream over a WebSocket that is open: each message is a request or an answer as JSON. */
export class WebStream implements TransportStream {
  readonly #socket: WebSocket
  readonly #listener: StreamListener
  readonly #options: WebStreamOptions
  #waiting: string[] = []
  #waitingLength = 0
  #isPaused = false
  #isDelivering = false
  /** The reason for the end, once all that waits has been delivered. */
  #end: { readonly error: GrpcError | undefined } | undefined
  #hasEnded = false

  constructor(socket: WebSocket, listener: StreamListener, options: WebStreamOptions) {
    this.#socket = socket
    this.#listener = listener
    this.#options = options
    socket.addEventListener('message', ({ data }) => this.#onText(String(data)))
    socket.addEventListener('close', ({ code }) => this.#onClose(code))
    for (const signal of options.signals) signal?.addEventListener('abort', this.#onAbort)
  }

  write(message: Uint8Array): boolean {
    this.#socket.send(this.#options.method.requestText(message))
    return true
  }

  /** The gateway knows no end of requests before that of the stream. */
  halfClose(): void {}

  cancel(): void {
    this.#waiting = []
    this.#isPaused = false
    this.#close(new GrpcError(Code.Cancelled, 'context canceled'))
  }

  pause(paused: boolean): void {
    this.#isPaused = paused
    this.#deliver()
  }

  readonly #onAbort = (): void => this.cancel()

  #onText(text: string): void {
    if (this.#end !== undefined) return
    this.#waiting.push(text)
    this.#waitingLength += text.length
    this.#deliver()
    // The owner gets what waits, and then asks another stream for the rest.
    if (this.#waitingLength > WAITING_LENGTH_MAX)
      this.#close(this.#lost('was closed, since its reader is too slow'))
  }

  #onClose(code: number): void {
    if (this.#end !== undefined) return
    if (code === NORMAL_CLOSURE) {
      this.#close(undefined)
      return
    }
    this.#close(this.#lost('has been lost'))
    this.#options.onLost()
  }

  #lost(what: string): GrpcError {
    const { authority } = this.#options
    return new GrpcError(Code.Unavailable, `the connection to ${authority} ${what}`, { authority })
  }

  #close(error: GrpcError | undefined): void {
    this.#end ??= { error }
    this.#socket.close()
    this.#deliver()
  }

  /** Hands over what waits, one after the other, until the owner pauses. */
  #deliver(): void {
    if (this.#isDelivering) return
    this.#isDelivering = true
    while (!this.#isPaused && this.#waiting.length > 0) this.#take(this.#waiting.shift()!)
    this.#isDelivering = false
    if (this.#end === undefined || this.#isPaused || this.#hasEnded) return
    this.#hasEnded = true
    for (const signal of this.#options.signals) signal?.removeEventListener('abort', this.#onAbort)
    this.#listener.onEnd(this.#end.error)
  }

  #take(text: string): void {
    this.#waitingLength -= text.length
    const { method, authority } = this.#options
    const response = method.resultIn(text)
    if (response === undefined) this.#close(errorIn(text, authority))
    else this.#listener.onMessage(response)
  }
}
