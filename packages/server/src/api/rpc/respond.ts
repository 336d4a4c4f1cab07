import { ApiError, type Codec, DecodeError } from '@etcd-ts/api'
import { BackendError, isCorruptFile } from '@etcd-ts/backend'
import { RpcError } from '@etcd-ts/client'
import {
  type CallContext,
  Code,
  GrpcError,
  InternalStatus,
  type Method,
  type Status,
  type UnaryCall,
  type UnaryMethod,
} from '@etcd-ts/grpc'
import type { RunOptions, Scheduler, Task } from '@etcd-ts/platform'
import type { QueueSignal } from '../../common/slots.ts'
import { statusOfCorruption } from './corruption-status.ts'

/**
 * The status that a client gets for `error`. Operating errors without a code of their own are Unknown, as in etcd. Any
 * other exception is a bug: the transport reports it, and the client does not see its text.
 */
export function statusOf(error: unknown): Status {
  if (error instanceof ApiError || error instanceof GrpcError)
    return { code: error.code, message: error.message }
  if (error instanceof DecodeError) {
    return { code: Code.Internal, message: `grpc: error unmarshalling request: ${error.message}` }
  }
  if (isCorruptFile(error)) return statusOfCorruption(error)
  if (error instanceof BackendError && error.reason === 'closed') return statusOf(new ApiError('stopped'))
  return isOperatingError(error) ? { code: Code.Unknown, message: error.message } : new InternalStatus(error)
}

/** Whether the backend, a call to another service or the operating system has failed, for example on a full disk. */
function isOperatingError(error: unknown): error is Error {
  if (error instanceof BackendError || error instanceof RpcError) return true
  return error instanceof Error && 'code' in error && /^E[A-Z\d]+$/.test(String(error.code))
}

/** Fails `call` if `work` rejects. Nothing else needs to await `work`. */
export function failOnRejection(call: Pick<UnaryCall, 'fail'>, work: Promise<unknown>): void {
  work.catch((error: unknown) => call.fail(statusOf(error)))
}

export function unary(handle: (call: UnaryCall, request: Uint8Array) => void): UnaryMethod {
  return {
    kind: 'unary',
    handle(call, request) {
      try {
        handle(call, request)
      } catch (error) {
        call.fail(statusOf(error))
      }
    },
  }
}

/** Like `unary`, for methods off the hot path: `handle` takes the decoded request and returns the response message. */
export function unaryAsync<Request, RequestInit, Response, ResponseInit>(
  method: {
    readonly path: string
    readonly request: Codec<Request, RequestInit>
    readonly response: Codec<Response, ResponseInit>
  },
  handle: (request: Request, call: UnaryCall) => Promise<ResponseInit> | ResponseInit,
): [path: string, method: Method] {
  const run = async (call: UnaryCall, request: Request): Promise<void> => {
    call.respond(method.response.encode(await handle(request, call)))
  }
  return [
    method.path,
    unary((call, bytes) => failOnRejection(call, run(call, method.request.decode(Uint8Array.from(bytes))))),
  ]
}

export const CALLER_GONE = new ApiError('canceled')

/** The memory of a signal, with the listener and the promises that wait for it. */
const SIGNAL_BYTES = 3072

/** A signal that aborts with `CALLER_GONE` when the call is cancelled or its deadline passes. It takes `onCancel`. */
export function callerGone(call: CallContext): AbortSignal {
  const gone = new AbortController()
  if (call.ended) gone.abort(CALLER_GONE)
  else {
    call.onCancel = () => gone.abort(CALLER_GONE)
    call.hold(SIGNAL_BYTES)
  }
  return gone.signal
}

/** Like `callerGone`, for one wait in `Slots`. Thousands of small calls may wait there, and a real signal takes more memory than each. */
export function leavesQueue(call: CallContext): QueueSignal {
  const signal = {
    aborted: call.ended,
    reason: CALLER_GONE,
    addEventListener(_: 'abort', leave: () => void): void {
      call.onCancel = () => {
        signal.aborted = true
        leave()
      }
    },
  }
  return signal
}

/** The options for a task that serves `call`. The task is aborted with `CALLER_GONE` once the call has ended. */
export function onBehalfOf(call: Pick<CallContext, 'ended'>): RunOptions {
  return {
    priority: 'request',
    signal: {
      get aborted() {
        return call.ended
      },
      reason: CALLER_GONE,
    },
  }
}

/** Runs the task of a call, inline if it is short, and passes its result to `respond` unless the call has ended. */
export function finish<Result>(
  call: UnaryCall,
  scheduler: Scheduler,
  task: Task<Result>,
  respond: (result: Result) => void,
): void {
  const done = scheduler.runInline(task)
  if (done !== undefined) {
    respond(done.value)
    return
  }
  scheduler
    .run(task, onBehalfOf(call))
    .then((result) => call.ended || respond(result))
    .catch((error: unknown) => call.fail(statusOf(error)))
}
