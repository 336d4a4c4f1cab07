/** Forwards the gRPC proxy's calls to a member, one for one. */
import { type ServiceMethod, etcdserverpb, etcdts, services } from '@etcd-ts/api'
import {
  type CallContext,
  Code,
  EVICTED,
  GrpcError,
  MetadataList,
  type Method,
  type ResponseBudget,
  type ServiceTable,
  type Status,
  type StreamCall,
  type Transport,
  type TransportStream,
  type UnaryCall,
} from '@etcd-ts/grpc'
import { NOT_READING } from '../api/rpc/range-responder.ts'
import { CALLER_GONE, failOnRejection, statusOf } from '../api/rpc/respond.ts'
import { changeMessage } from './change-message.ts'
import { type Rewriting, unchanged } from './namespace.ts'

/** The metadata that members act on. All other metadata is hop-by-hop. */
const FORWARDED = ['token', 'authorization', 'v2-authorization', 'hasleader', 'client-api-version']

/** @param rewritings keyed by method path; empty unless clients are confined to a namespace */
export function forwardingServices(
  transport: Transport,
  rewritings: ReadonlyMap<string, Rewriting>,
  budget: ResponseBudget,
): ServiceTable {
  // Diagnostics name keys outside the namespace. Without them, clients fall back to what they do with etcd.
  const hidden = rewritings.size > 0 ? etcdts.DiagnosticsService : undefined
  return new Map(
    Object.values(services)
      .filter((service) => service !== hidden)
      .flatMap((service) => Object.values(service))
      .map((method) => [
        method.path,
        forwarding(method, transport, rewritings.get(method.path) ?? unchanged, budget),
      ]),
  )
}

function forwarding(
  method: ServiceMethod,
  transport: Transport,
  rewriting: Rewriting,
  budget: ResponseBudget,
): Method {
  const { clientStreaming, serverStreaming } = method
  return clientStreaming || serverStreaming
    ? {
        kind: 'stream',
        handle: (call) => {
          forwardStream(call, transport, rewriting).catch((error: unknown) => call.end(statusOfError(error)))
        },
      }
    : {
        kind: 'unary',
        handle: (call, request) =>
          failOnRejection(call, forwardUnary(call, request, transport, rewriting, budget)),
      }
}

export function metadataOf({ metadata }: CallContext): MetadataList {
  const forwarded = new MetadataList()
  for (const name of FORWARDED) {
    const value = metadata.get(name)
    if (value !== undefined) forwarded.add(name, value)
  }
  return forwarded
}

/** Passes a member's status through unchanged, and converts local errors such as a malformed message. */
export function statusOfError(error: unknown): Status {
  return error instanceof GrpcError ? error : statusOf(error)
}

async function forwardUnary(
  call: UnaryCall,
  request: Uint8Array,
  transport: Transport,
  rewriting: Rewriting,
  budget: ResponseBudget,
): Promise<void> {
  const gone = new AbortController()
  call.onCancel = () => gone.abort(CALLER_GONE)
  const { txn } = rewriting
  /** @returns the size of the response, if it was dropped because it has to wait for memory */
  const forward = async (sent: Uint8Array, mayRepeat: boolean): Promise<number | undefined> => {
    const deadlineMs = call.remainingMs()
    let response = await transport.unary(call.path, sent, {
      metadata: metadataOf(call),
      signal: gone.signal,
      ...(deadlineMs !== undefined && { deadlineMs }),
    })
    if (mayRepeat && !budget.allows(call.reader, response.length)) return response.length
    response = rewriting.response(response)
    if (txn?.response) {
      // It counts as an unsent response while it waits for its conversion.
      if (budget.isOverrunBy(response.length)) throw new GrpcError(Code.Cancelled, EVICTED)
      const holder = { heldBytes: 0 }
      budget.unsent.count(holder, response.length)
      try {
        response = await changeMessage(call, gone.signal, etcdserverpb.TxnResponse, response, txn.response)
      } finally {
        budget.unsent.count(holder, -holder.heldBytes)
      }
    }
    call.respond(response)
    return undefined
  }
  try {
    // Copy the request: its buffer is valid only until the first await, and the transport may wait for a connection.
    request = Uint8Array.from(request)
    if (txn) request = await changeMessage(call, gone.signal, etcdserverpb.TxnRequest, request, txn.request)
    const sent = rewriting.request(request)
    // Only a response tells its size, so a range that does not fit is read again once there is room.
    const bytes = await forward(sent, call.path === etcdserverpb.KVService.Range.path)
    if (bytes === undefined) return
    if (await budget.reserve(call.reader, bytes)) await forward(sent, false)
    else call.fail(NOT_READING)
  } catch (error) {
    // The proxy's own limit must not pass for a member's rejection.
    const isOwn =
      error instanceof GrpcError &&
      error.code === Code.ResourceExhausted &&
      error.isLocal &&
      !error.unprocessed
    call.fail(
      isOwn
        ? { code: error.code, message: `${error.message}; the proxy has dropped the member's response` }
        : statusOfError(error),
    )
  } finally {
    budget.release(call.reader)
  }
}

async function forwardStream(call: StreamCall, transport: Transport, rewriting: Rewriting): Promise<void> {
  const gone = new AbortController()
  call.onCancel = () => gone.abort()
  call.pause(true)
  let member: TransportStream | undefined
  // Backpressure propagates in both directions: a slow reader on one side pauses the other.
  let isFull = false
  call.onDrain = () => {
    isFull = false
    member?.pause(false)
  }
  const fail = (error: unknown): void => {
    call.end(statusOfError(error))
    gone.abort()
  }
  // These run in the socket callbacks of a connection that many calls share.
  const guarded =
    <Value>(work: (value: Value) => void) =>
    (value: Value): void => {
      try {
        work(value)
      } catch (error) {
        fail(error)
      }
    }
  try {
    member = await transport.stream(
      call.path,
      {
        onMessage: guarded((message) => {
          if (call.write(rewriting.response(message))) return
          isFull = true
          member?.pause(true)
        }),
        onDrain: guarded<void>(() => call.pause(false)),
        onEnd: guarded((error) => call.end(error)),
      },
      { metadata: metadataOf(call), signal: gone.signal },
    )
  } catch (error) {
    fail(error)
    return
  }
  const open = member
  if (isFull) open.pause(true)
  call.onMessage = guarded((message) => {
    if (!open.write(rewriting.request(message))) call.pause(true)
  })
  call.onHalfClose = () => open.halfClose()
  call.pause(false)
}
