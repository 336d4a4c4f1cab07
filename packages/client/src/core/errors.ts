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

/** Converts a transport error to an ApiError if it is one of etcd's errors, and otherwise to an RpcError. */
export function clientError(error: unknown): Error {
  if (!(error instanceof GrpcError)) return error instanceof Error ? error : new Error(String(error))
  if (error.code === Code.DeadlineExceeded) return new ApiError('contextDeadlineExceeded', { cause: error })
  const reason = errorReason(error.message)
  if (reason !== undefined) return new ApiError(reason, { cause: error })
  return new RpcError(error.code, error.message, { cause: error })
}
