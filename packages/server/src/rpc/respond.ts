import { ApiError, type Codec, DecodeError } from '@etcd-ts/api'
import { type CallContext, Code, type Method, type Status, type UnaryCall } from '@etcd-ts/grpc'
import type { RunOptions, Scheduler, Task } from '@etcd-ts/platform'

/** The status that a client gets for `error`. Errors without a row in the error table are Unknown, as in etcd. */
export function statusOf(error: unknown): Status {
  if (error instanceof ApiError) return { code: error.code, message: error.message }
  if (error instanceof DecodeError) {
    return { code: Code.Internal, message: `grpc: error unmarshalling request: ${error.message}` }
  }
  return { code: Code.Unknown, message: error instanceof Error ? error.message : String(error) }
}

export function unary(handle: (call: UnaryCall, request: Uint8Array) => void): Method {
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
    try {
      call.respond(method.response.encode(await handle(request, call)))
    } catch (error) {
      call.fail(statusOf(error))
    }
  }
  return [method.path, unary((call, bytes) => void run(call, method.request.decode(Uint8Array.from(bytes))))]
}

export const CALLER_GONE = new ApiError('canceled')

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
