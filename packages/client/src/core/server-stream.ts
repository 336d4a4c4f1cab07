/** Server-streaming calls as async generators, with backpressure. */
import type { CallStream, StreamMethod } from './call-stream.ts'
import type { Caller, StreamOptions } from './caller.ts'

/**
 * The stream is paused while this many bytes are unread. A slow consumer of a snapshot would otherwise buffer the whole
 * database in memory.
 */
const UNREAD_BYTES_MAX = 1024 * 1024

/**
 * Sends one request and yields the responses. If the auth token is rejected before the first response, renews it and
 * retries.
 *
 * @throws ApiError or RpcError if the stream breaks
 */
export async function* responsesTo<Init, Response>(
  caller: Caller,
  method: StreamMethod<Init, Response>,
  request: Init,
  options: StreamOptions = {},
): AsyncGenerator<Response, void, undefined> {
  const authRetry = caller.authRetry()
  let hasResponded = false
  for (;;) {
    try {
      for await (const response of responsesOfStream(caller, method, request, options)) {
        hasResponded = true
        yield response
      }
      return
    } catch (error) {
      if (hasResponded || !(await authRetry.allows(error as Error, options))) throw error
    }
  }
}

async function* responsesOfStream<Init, Response>(
  caller: Caller,
  method: StreamMethod<Init, Response>,
  request: Init,
  options: StreamOptions,
): AsyncGenerator<Response, void, undefined> {
  let unread: Response[] = []
  let unreadBytes = 0
  let end: { readonly error: Error | undefined } | undefined
  let wake = (): void => undefined
  const handlers = {
    onResponse: (response: Response, sizeBytes: number): void => {
      unread.push(response)
      unreadBytes += sizeBytes
      if (unreadBytes >= UNREAD_BYTES_MAX) stream?.pause(true)
      wake()
    },
    onEnd: (error: Error | undefined): void => {
      end = { error }
      wake()
    },
  }
  let stream: CallStream<Init, Response> | undefined
  stream = await caller.stream(method, handlers, options)
  try {
    stream.send(request)
    stream.halfClose()
    for (;;) {
      const responses = unread
      unread = []
      unreadBytes = 0
      stream.pause(false)
      yield* responses
      if (unread.length > 0) continue
      if (end !== undefined) break
      await new Promise<void>((resolve) => {
        wake = resolve
      })
    }
    if (end.error !== undefined) throw end.error
  } finally {
    stream.cancel()
  }
}
