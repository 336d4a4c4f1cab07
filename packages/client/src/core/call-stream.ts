/** Encodes the requests and decodes the responses of a transport stream. */
import type { GrpcError, StreamListener, TransportStream } from '@etcd-ts/grpc/call'
import { clientError } from './errors.ts'

/** A streaming gRPC method, as the api package declares it. */
export interface StreamMethod<Init, Response> {
  readonly path: string
  readonly request: { encode(request: Init): Uint8Array }
  readonly response: { decode(bytes: Uint8Array): Response }
}

export interface StreamHandlers<Response> {
  /** Called for each response, in order. The handler may retain it. */
  onResponse(response: Response, sizeBytes: number): void
  /**
   * Called once, last. `error` is undefined if the member closed the stream with OK, an ApiError for etcd's errors
   * (`contextCanceled` after `cancel`), and an RpcError for any other status.
   */
  onEnd(error: Error | undefined): void
  /** Called when `send` may be used again. */
  onDrain?(): void
}

/** A stream that `Caller.stream` has opened. */
export class CallStream<Init, Response> implements StreamListener {
  /** @internal The auth token that the stream was opened with. */
  token: string | undefined
  readonly #endTrace: ((error: Error | undefined) => void) | undefined
  readonly #method: StreamMethod<Init, Response>
  readonly #handlers: StreamHandlers<Response>
  /** Undefined until the transport has opened the stream, which may be after the first response. */
  #stream: TransportStream | undefined
  /** The error from a response that could not be decoded. */
  #failure: Error | undefined

  constructor(
    method: StreamMethod<Init, Response>,
    handlers: StreamHandlers<Response>,
    endTrace?: (error: Error | undefined) => void,
  ) {
    this.#endTrace = endTrace
    this.#method = method
    this.#handlers = handlers
  }

  /** @returns false if the caller must wait for `onDrain` before sending more */
  send(request: Init): boolean {
    return this.#stream!.write(this.#method.request.encode(request))
  }

  /** Signals that no more requests follow. */
  halfClose(): void {
    this.#stream!.halfClose()
  }

  /** Cancels the stream. `onEnd` receives `contextCanceled`. */
  cancel(): void {
    this.#stream?.cancel()
  }

  /** Pauses or resumes delivery. While paused, flow control stops the member from sending. */
  pause(paused: boolean): void {
    this.#stream!.pause(paused)
  }

  // ---- called by the transport

  onOpen(stream: TransportStream): void {
    this.#stream = stream
    if (this.#failure !== undefined) stream.cancel()
  }

  onMessage(message: Uint8Array): void {
    if (this.#failure !== undefined) return
    let response: Response
    try {
      // Copy first: the transport reuses its buffer, and a decoded response holds views into the bytes.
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
    const failure = this.#failure ?? (error && clientError(error))
    this.#endTrace?.(failure)
    this.#handlers.onEnd(failure)
  }
}
