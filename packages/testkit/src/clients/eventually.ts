import { GrpcError } from './grpc-client.ts'

const PAUSE_MS_MIN = 30
const PAUSE_MS_MAX = 300
/**
 * The pause is a multiple of the attempt's duration, because attempts that spawn a process would otherwise occupy a
 * whole core.
 */
const PAUSE_PER_ATTEMPT = 4

/**
 * Polls `ask` until it returns a value. It retries after undefined, false or a gRPC error.
 *
 * @param what describes the awaited event in the error message
 * @throws the last gRPC error after `timeoutMs`; any other error immediately
 */
export async function eventually<Result extends true | object | string | number | bigint>(
  what: string,
  timeoutMs: number,
  ask: () => Promise<Result | false | undefined> | Result | false | undefined,
): Promise<Result> {
  const endMs = performance.now() + timeoutMs
  for (;;) {
    const beganMs = performance.now()
    let last: unknown
    try {
      const result = await ask()
      if (result !== undefined && result !== false) return result
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error
      last = error
    }
    if (performance.now() > endMs) {
      const reason = last instanceof Error ? `; the last error: ${last.message}` : ''
      throw new Error(`waited ${timeoutMs} ms for ${what}${reason}`, { cause: last })
    }
    const pauseMs = Math.min(PAUSE_MS_MAX, PAUSE_PER_ATTEMPT * (performance.now() - beganMs))
    await new Promise((resolve) => setTimeout(resolve, Math.max(PAUSE_MS_MIN, pauseMs)))
  }
}
