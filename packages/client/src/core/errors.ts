import { ApiError, errorReason } from '@etcd-ts/api'
import { Code, GrpcError } from '@etcd-ts/grpc/call'

const codeNames: Readonly<Record<number, string>> = {
  ...Object.fromEntries(Object.entries(Code).map(([name, code]) => [code, name])),
  [Code.Ok]: 'OK',
  [Code.Cancelled]: 'Canceled', // Go's spelling
}

/** Thrown by `Client` for a gRPC status that is not one of etcd's own errors. */
export class RpcError extends Error {
  override readonly name = 'RpcError'
  /** The gRPC status code. */
  readonly code: number
  /** The gRPC status message. */
  readonly detail: string

  constructor(code: number, detail: string, options?: ErrorOptions) {
    super(statusText(code, detail), options)
    this.code = code
    this.detail = detail
  }
}

/** Formats a gRPC status as Go clients do: `rpc error: code = Unavailable desc = ...`. */
export function statusText(code: number, detail: string): string {
  return `rpc error: code = ${codeNames[code] ?? `Code(${code})`} desc = ${detail}`
}

/** gRPC's errors for a message that a server does not accept, or that a proxy does not send on. */
const TOO_LARGE = /^(?:grpc: received|trying to send) message larger than max \((\d+) vs\. \d+\)$/

/**
 * Marks a size error as unprocessed if it is about the request. A proxy reports an oversized response in the same words.
 *
 * @param requestBytes the size of the encoded request
 */
export function withSizeChecked(error: unknown, requestBytes: number): unknown {
  if (!(error instanceof GrpcError) || error.isLocal) return error
  const { code, message, authority } = error
  const isOfRequest = Number(TOO_LARGE.exec(message)?.[1]) === requestBytes
  return isOfRequest
    ? new GrpcError(code, message, { ...(authority && { authority }), unprocessed: true })
    : error
}

/** Converts a transport error to an ApiError if it is one of etcd's errors, and otherwise to an RpcError. */
export function clientError(error: unknown): Error {
  if (!(error instanceof GrpcError)) return error instanceof Error ? error : new Error(String(error))
  if (error.code === Code.DeadlineExceeded) return new ApiError('contextDeadlineExceeded', { cause: error })
  const reason = errorReason(error.message)
  if (reason !== undefined) return new ApiError(reason, { cause: error })
  return new RpcError(error.code, error.message, { cause: error })
}
