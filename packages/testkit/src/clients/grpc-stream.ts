import type { Codec } from '@etcd-ts/api'
import type { ClientDuplexStream } from '@grpc/grpc-js'

/** A server-streaming or bidirectional method, as `@etcd-ts/api` describes it. */
export interface StreamingMethod<Request, RequestInit, Response, ResponseInit> {
  readonly path: string
  readonly request: Codec<Request, RequestInit>
  readonly response: Codec<Response, ResponseInit>
}

/** How a stream ended. */
export interface StreamEnd {
  /** The gRPC status code: 0 if the server ended the stream normally, 1 after `cancel`. */
  readonly code: number
  readonly text: string
}

/** A stream of a server under test, opened by `GrpcClient.open`. */
export class GrpcStream<RequestInit, Response> {
  /** Resolves when the stream has ended. */
  readonly ended: Promise<StreamEnd>
  readonly #call: ClientDuplexStream<RequestInit, Response>

  constructor(call: ClientDuplexStream<RequestInit, Response>, receive: (response: Response) => void) {
    this.#call = call
    this.#call.on('data', receive)
    // The 'status' event, which is always emitted, carries the same information.
    this.#call.on('error', () => undefined)
    this.ended = new Promise((resolve) => {
      this.#call.on('status', ({ code, details }) => resolve({ code, text: details }))
    })
  }

  send(request: RequestInit): void {
    this.#call.write(request)
  }

  /** Stops sending, but continues to receive. */
  halfClose(): void {
    this.#call.end()
  }

  cancel(): void {
    this.#call.cancel()
  }

  /** Stops reading, so that the buffers fill up and the server gets backpressure. */
  pause(): void {
    this.#call.pause()
  }

  resume(): void {
    this.#call.resume()
  }
}
