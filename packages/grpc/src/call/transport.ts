/**
 * The client's interface to a server, whether over a socket, in process, or through a browser's APIs. Methods are
 * named by path (`/package.Service/Method`), and messages are encoded bytes.
 */
import type { GrpcError } from './grpc-error.ts'
import type { Metadata } from './service.ts'

export interface CallOptions {
  readonly metadata?: Metadata
  /** Timeout for the whole call, in milliseconds from now. */
  readonly deadlineMs?: number
  /** Aborting it ends the call with status Cancelled. */
  readonly signal?: AbortSignal
  /**
   * The call does no harm if it is executed twice. A transport may then give it up when the server falls silent, with
   * status Unavailable and marked `unprocessed`, so that the caller repeats it elsewhere. Default: false.
   */
  readonly movable?: boolean
  /** Called if the transport finds that the server has been silent for seconds. The call stays open. */
  readonly onSilent?: (() => void) | undefined
  /**
   * Called repeatedly for a `movable` call while its server reports NOT_SERVING and another one serves. `leave`
   * gives the call up, unless that is no longer so.
   */
  readonly onNotServing?: ((leave: () => void) => void) | undefined
  /** Called with the `host:port` that a transport with several endpoints has chosen. */
  readonly onEndpoint?: ((endpoint: string) => void) | undefined
  /** The `host:port` of each endpoint that has rejected this unary call. A transport may prefer the others. */
  readonly rejectedBy?: ReadonlySet<string>
}

/** Makes calls without retrying. An error's `unprocessed` flag tells the caller when a retry is safe. */
export interface Transport {
  /**
   * Makes a unary call.
   *
   * @returns the response, which the caller owns
   * @throws GrpcError with the call's status
   */
  unary(path: string, request: Uint8Array, options?: CallOptions): Promise<Uint8Array>
  /**
   * Opens a streaming call, and resolves when messages can be sent.
   *
   * @param listener may be called before the promise resolves
   * @throws GrpcError if `signal` aborts or the transport closes before the stream is open
   */
  stream(path: string, listener: StreamListener, options?: CallOptions): Promise<TransportStream>
}

export interface StreamListener {
  /** The initial metadata, before any message. Only a transport over HTTP/2 has it. */
  onHeaders?(metadata: Metadata): void
  /** The message is a view that is valid only during the callback. */
  onMessage(message: Uint8Array): void
  /** `write` may be called again. */
  onDrain(): void
  /** The final event, emitted exactly once. `error` is undefined if the status is OK. */
  onEnd(error: GrpcError | undefined): void
}

/** The client side of an open streaming call. */
export interface TransportStream {
  /**
   * Sends one message. The buffer may be reused once this returns.
   * @returns false if the caller should wait for `onDrain`
   */
  write(message: Uint8Array): boolean
  /** Signals that no more messages follow. */
  halfClose(): void
  /** Ends the stream with status Cancelled. */
  cancel(): void
  /** Pauses or resumes the delivery of messages. Backpressure reaches the server while paused. */
  pause(paused: boolean): void
}
