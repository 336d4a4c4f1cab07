/**
 * Calls are reported to the subscribers of `etcd-ts:call` in `node:diagnostics_channel`, for traces and metrics: the program that
 * makes them need not know.
 */
import { channel } from 'node:diagnostics_channel'
import { Code, GrpcError } from '@etcd-ts/grpc'

/** The message of each call that got to a member, when it has ended. A call that is made again is several. */
export interface CallReport {
  /** `/etcdserverpb.KV/Range`, say. */
  readonly path: string
  /** Host and port of the member. */
  readonly endpoint: string
  /** With the wait for a connection. */
  readonly durationMs: number
  /** gRPC status code; 0: success. */
  readonly code: number
}

export const callChannel = channel('etcd-ts:call')

/** Reports a call when it has ended. @param reportOf makes the message */
export async function reported<Response>(
  call: Promise<Response>,
  reportOf: (code: number) => CallReport,
): Promise<Response> {
  try {
    const response = await call
    callChannel.publish(reportOf(Code.Ok))
    return response
  } catch (error) {
    callChannel.publish(reportOf(error instanceof GrpcError ? error.code : Code.Unknown))
    throw error
  }
}
