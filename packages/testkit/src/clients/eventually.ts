import { GrpcError } from './grpc-client.ts'

const PAUSE_MS_MIN = 30
const PAUSE_MS_MAX = 300
/** An attempt that starts a program costs as much CPU time as it takes. Repeated at once, it would occupy a core. */
const PAUSE_PER_ATTEMPT = 4

/**
 * Repeats `ask` until it returns a value. After undefined, or a call that ended with an error status, it tries again in a
 * moment. The types refuse `false`, which would be a value and end the wait.
 *
 * @param what names the expected event in the error message
 * @throws after `timeoutMs`, with the last error; any other error at once
 */
export async function eventually<Result extends true | object | string | number | bigint>(
  what: string,
  timeoutMs: number,
  ask: () => Promise<Result | undefined>,
): Promise<Result> {
  const endMs = performance.now() + timeoutMs
  for (;;) {
    const beganMs = performance.now()
    let last: unknown
    try {
      const result = await ask()
      if (result !== undefined) return result
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error
      last = error
    }
    if (performance.now() > endMs) {
      const reason = last instanceof Error ? `; the last answer: ${last.message}` : ''
      throw new Error(`waited ${timeoutMs} ms for ${what}${reason}`, { cause: last })
    }
    const pauseMs = Math.min(PAUSE_MS_MAX, PAUSE_PER_ATTEMPT * (performance.now() - beganMs))
    await new Promise((resolve) => setTimeout(resolve, Math.max(PAUSE_MS_MIN, pauseMs)))
  }
}
