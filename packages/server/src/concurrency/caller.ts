/** Locks and elections act as clients of their own member, in the name of whoever called them. */
import type { Codec } from '@etcd-ts/api'
import { RpcError, TransportClient } from '@etcd-ts/client'
import { Code, type CallContext, type Method, type ServiceTable, type UnaryCall } from '@etcd-ts/grpc'
import type { Clock } from '@etcd-ts/platform'
import { LocalTransport } from '../rpc/local-transport.ts'
import { unary } from '../rpc/respond.ts'

/** Makes the client that acts for a caller. */
export type ClientFor = (call: CallContext) => TransportClient

/** The life of the lease for a caller that brings none; nobody renews it. */
const OWN_LEASE_SECONDS = 60n
/** Of each watcher: there may be thousands of callers who do not read. */
const WATCH_BUFFER_BYTES = 4 * 1024

/** Clients of the member that has these services. What fails in the member fails its caller, who may ask another one. */
export function clientsOf(services: () => ServiceTable, clock: Clock): ClientFor {
  return (call) => {
    // The transport sends the caller's token. The client needs it to know whether a retry can help after permissions have changed.
    const token = call.metadata.get('token') ?? call.metadata.get('authorization')
    return new TransportClient({
      ...(token !== undefined && { credentials: { token } }),
      transport: new LocalTransport(services, clock, call),
      clock,
      retries: false,
      watchBufferBytes: WATCH_BUFFER_BYTES,
    })
  }
}

/** `lease`, or a new one when it is 0. */
export async function leaseOf(client: TransportClient, lease: bigint): Promise<bigint> {
  return lease === 0n ? (await client.lease.grant({ TTL: OWN_LEASE_SECONDS })).ID : lease
}

/** A signal that aborts when the caller is gone or out of time. */
export function callerGone(call: CallContext): AbortSignal {
  const gone = new AbortController()
  call.onCancel = () => gone.abort()
  return gone.signal
}

/** A unary method whose work acts for its caller; whatever fails in it is Unknown, with its text. */
export function unaryFor<Request, RequestInit, Response, ResponseInit>(
  clientFor: ClientFor,
  method: {
    readonly path: string
    readonly request: Codec<Request, RequestInit>
    readonly response: Codec<Response, ResponseInit>
  },
  handle: (client: TransportClient, request: Request, gone: AbortSignal) => Promise<ResponseInit>,
): [path: string, method: Method] {
  const run = async (call: UnaryCall, request: Request): Promise<void> => {
    try {
      call.respond(method.response.encode(await handle(clientFor(call), request, callerGone(call))))
    } catch (error) {
      call.fail(unknown(error))
    }
  }
  return [method.path, unary((call, bytes) => void run(call, method.request.decode(Uint8Array.from(bytes))))]
}

/** The status of a failure, which keeps its text and loses its code, as in etcd. */
export function unknown(error: unknown): { code: Code; message: string } {
  if (error instanceof RpcError) return { code: Code.Unknown, message: error.detail }
  return { code: Code.Unknown, message: error instanceof Error ? error.message : String(error) }
}
