/** The answers to one request, as a stream that waits for its reader. */
import type { CallStream, StreamMethod } from './call-stream.ts'
import type { Caller, StreamOptions } from './caller.ts'

/** With so much unread the member is held back. */
const UNREAD_BYTES_MAX = 1024 * 1024

/**
 * Sends one request, and returns the answers as they come. Like a call, it is sent again if its credentials are rejected.
 *
 * @throws ApiError or RpcError when the stream breaks before all have come
 */
export async function* answersTo<Init, Answer>(
  caller: Caller,
  method: StreamMethod<Init, Answer>,
  request: Init,
  options: StreamOptions = {},
): AsyncGenerator<Answer, void, undefined> {
  const authRetry = caller.authRetry()
  let hasAnswered = false
  for (;;) {
    try {
      for await (const answer of answersOfStream(caller, method, request, options)) {
        hasAnswered = true
        yield answer
      }
      return
    } catch (error) {
      if (hasAnswered || !(await authRetry.allows(error as Error, options))) throw error
    }
  }
}

async function* answersOfStream<Init, Answer>(
  caller: Caller,
  method: StreamMethod<Init, Answer>,
  request: Init,
  options: StreamOptions,
): AsyncGenerator<Answer, void, undefined> {
  let unread: Answer[] = []
  let unreadBytes = 0
  let end: { readonly error: Error | undefined } | undefined
  let wake = (): void => undefined
  const handlers = {
    onAnswer: (answer: Answer, sizeBytes: number): void => {
      unread.push(answer)
      unreadBytes += sizeBytes
      if (unreadBytes >= UNREAD_BYTES_MAX) stream?.pause(true)
      wake()
    },
    onEnd: (error: Error | undefined): void => {
      end = { error }
      wake()
    },
  }
  let stream: CallStream<Init, Answer> | undefined
  stream = await caller.stream(method, handlers, options)
  try {
    stream.send(request)
    stream.halfClose()
    for (;;) {
      const answers = unread
      unread = []
      unreadBytes = 0
      stream.pause(false)
      yield* answers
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
