/** The lock and election services are in-process clients of their own member, and use their caller's credentials. */
import type { Codec } from '@etcd-ts/api'
import { RpcError, TransportClient } from '@etcd-ts/client'
import {
  Code,
  type CallContext,
  InternalStatus,
  type Method,
  type ServiceTable,
  type Status,
  type UnaryCall,
} from '@etcd-ts/grpc'
import { type LocalParts, LocalTransport } from '../rpc/local-transport.ts'
import { failOnRejection, statusOf, unary } from '../rpc/respond.ts'
import { denialIn } from '../rpc/watch-denial.ts'

export type ClientFor = (call: CallContext) => TransportClient

/** TTL of the lease granted to a caller that supplies none. It is never renewed. */
const OWN_LEASE_SECONDS = 60n
/** Per watcher. Kept small, because thousands of callers may have stopped reading. */
const WATCH_BUFFER_BYTES = 4 * 1024

/** The memory of an in-process client that waits with a watcher, beyond what `callerGone` charges. */
const CLIENT_BYTES = 17 * 1024

/** In-process clients do not retry: errors go to the caller, which can fail over to another member. */
export function clientsOf(services: () => ServiceTable, parts: LocalParts): ClientFor {
  return (call) => {
    call.hold(CLIENT_BYTES)
    // The transport sends the caller's token. The client needs it only to decide whether a retry can succeed after a
    // permission change.
    const token = call.metadata.get('token') ?? call.metadata.get('authorization')
    return new TransportClient({
      ...(token !== undefined && { credentials: { token } }),
      transport: new LocalTransport(services, parts, call),
      clock: parts.clock,
      retries: false,
      watchBufferBytes: WATCH_BUFFER_BYTES,
    })
  }
}

/** Returns `lease`, or grants a new lease if it is 0. */
export async function leaseOf(client: TransportClient, lease: bigint): Promise<bigint> {
  return lease === 0n ? (await client.lease.grant({ TTL: OWN_LEASE_SECONDS })).ID : lease
}

/** Defines a unary method that runs `handle` on behalf of its caller. Every error is returned as Unknown. */
export function unaryFor<Request, RequestInit, Response, ResponseInit>(
  clientFor: ClientFor,
  method: {
    readonly path: string
    readonly request: Codec<Request, RequestInit>
    readonly response: Codec<Response, ResponseInit>
  },
  handle: (client: TransportClient, request: Request, call: CallContext) => Promise<ResponseInit>,
): [path: string, method: Method] {
  const run = async (call: UnaryCall, request: Request): Promise<void> => {
    try {
      call.respond(method.response.encode(await handle(clientFor(call), request, call)))
    } catch (error) {
      call.fail(unknown(error))
    }
  }
  return [
    method.path,
    unary((call, bytes) => failOnRejection(call, run(call, method.request.decode(Uint8Array.from(bytes))))),
  ]
}

/** Converts an error to a status. As in etcd, the message is kept and the code becomes Unknown. */
export function unknown(error: unknown): Status {
  if (error instanceof RpcError)
    return { code: Code.Unknown, message: denialIn(error.detail) ?? error.detail }
  // The client reports the reason for which a watcher was cancelled as a plain Error.
  const isReason = error instanceof Error && error.constructor === Error
  const status = isReason ? { code: Code.Unknown, message: error.message } : statusOf(error)
  return status instanceof InternalStatus ? status : { code: Code.Unknown, message: status.message }
}
