/** Turns the bytes of a transport's stream into requests and answers. */
import type { GrpcError, StreamListener, TransportStream } from '@etcd-ts/grpc/call'
import { clientError } from './errors.ts'

/** A method with a stream of answers, as the api package declares it. */
export interface StreamMethod<Init, Response> {
  readonly path: string
  readonly request: { encode(request: Init): Uint8Array }
  readonly response: { decode(bytes: Uint8Array): Response }
}

/** The events of a stream. */
export interface StreamHandlers<Response> {
  /** Every answer, in order. The owner may keep it. */
  onResponse(response: Response, sizeBytes: number): void
  /**
   * The last event, which comes once, with the reason for the end; undefined when the member has ended the stream
   * without an error. An ApiError for etcd's errors (`contextCanceled` after a cancellation), a RpcError for other
   * statuses.
   */
  onEnd(error: Error | undefined): void
  /** `send` may be called again. */
  onDrain?(): void
}

/** An open stream, made by `Caller.stream`. */
export class CallStream<Init, Response> implements StreamListener {
  readonly #method: StreamMethod<Init, Response>
  readonly #handlers: StreamHandlers<Response>
  /** Undefined until the transport has opened it, which may be after the first answer. */
  #stream: TransportStream | undefined
  /** An answer that could not be decoded. */
  #failure: Error | undefined

  constructor(method: StreamMethod<Init, Response>, handlers: StreamHandlers<Response>) {
    this.#method = method
    this.#handlers = handlers
  }

  /** Sends one request. @returns false: send no more until `onDrain` */
  send(request: Init): boolean {
    return this.#stream!.write(this.#method.request.encode(request))
  }

  /** No more requests follow. */
  halfClose(): void {
    this.#stream!.halfClose()
  }

  /** Ends the stream, with `contextCanceled` for `onEnd`. */
  cancel(): void {
    this.#stream?.cancel()
  }

  /** Stops or restarts delivery; flow control holds the member back meanwhile. */
  pause(paused: boolean): void {
    this.#stream!.pause(paused)
  }

  // ---- the transport's side

  onOpen(stream: TransportStream): void {
    this.#stream = stream
    if (this.#failure !== undefined) stream.cancel()
  }

  onMessage(message: Uint8Array): void {
    if (this.#failure !== undefined) return
    let response: Response
    try {
      // The message is lent, and an answer holds views into it.
      response = this.#method.response.decode(Uint8Array.prototype.slice.call(message))
    } catch (error) {
      this.#failure = clientError(error)
      this.cancel()
      return
    }
    this.#handlers.onResponse(response, message.length)
  }

  onDrain(): void {
    this.#handlers.onDrain?.()
  }

  onEnd(error: GrpcError | undefined): void {
    this.#handlers.onEnd(this.#failure ?? (error && clientError(error)))
  }
}
