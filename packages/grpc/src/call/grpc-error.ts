import { MetadataList } from './metadata.ts'
import type { Metadata } from './service.ts'
import { Code, type Status } from './status.ts'

export interface GrpcErrorOptions {
  /** Encoded `google.rpc.Status`. */
  readonly details?: Uint8Array
  /** The trailing metadata that accompanied the status. */
  readonly metadata?: Metadata
  /**
   * True if the server is known not to have processed the call, so that a retry is safe (RFC 9113, 8.7). Default:
   * false.
   */
  readonly unprocessed?: boolean
  /**
   * True if the client's transport chose the status, for example for an oversized response or a stream reset. Its code
   * then says nothing about what the server did. Default: false.
   */
  readonly isLocal?: boolean
  /** Host and port of the server that was called. */
  readonly authority?: string
  readonly cause?: unknown
}

/** A call's non-OK status, as an error. It implements `Status`, so it can be passed to `fail` and `end`. */
export class GrpcError extends Error implements Status {
  override readonly name = 'GrpcError'
  readonly code: number
  declare readonly details?: Uint8Array
  declare readonly authority?: string
  readonly metadata: Metadata
  readonly unprocessed: boolean
  readonly isLocal: boolean

  constructor(code: number, message: string, options: GrpcErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause })
    this.code = code
    if (options.details !== undefined) this.details = options.details
    if (options.authority !== undefined) this.authority = options.authority
    this.metadata = options.metadata ?? MetadataList.empty
    this.unprocessed = options.unprocessed ?? false
    this.isLocal = options.isLocal ?? false
  }
}

/**
 * The status of a call that an unexpected exception has ended. The client learns nothing about the exception. The
 * transport that is given this status reports it to the `Barrier`, even if the call has already ended, and calls
 * `onCancel` so that the handler releases what it holds.
 */
export class InternalStatus implements Status {
  readonly code = Code.Internal
  readonly message = 'etcdserver: internal error; see the server log'
  readonly exception: unknown

  constructor(exception: unknown) {
    this.exception = exception
  }
}

/** The status for an error that a handler has thrown: its own for a `GrpcError`, otherwise Internal. */
export function statusOf(error: unknown): Status {
  return error instanceof GrpcError ? error : new InternalStatus(error)
}
