import type { IncomingMessage } from 'node:http'
import { finished } from 'node:stream'
import { type Borrowed, type Clock, endLoan } from '@etcd-ts/platform'
import { readBody } from '../../api/http/whole-body.ts'
import { Deadline } from './deadline.ts'
import { MESSAGE_BYTES_MAX } from './message-check.ts'
import { IDLE_TIMEOUT_MS } from './stream-writer.ts'

/** The socket is paused while this much of a body waits for its consumer. */
const AHEAD_BYTES = 1024 * 1024

/**
 * Yields a request body in chunks of all that has arrived, each valid until the next is requested. The request's own iterator
 * would stop reading after 64 KiB, and so cost the consumer an event-loop iteration for each.
 *
 * @throws Error if the connection closes early or is idle for `IDLE_TIMEOUT_MS`
 */
export async function* requestChunks(request: IncomingMessage, clock: Clock): AsyncGenerator<Borrowed> {
  const arrived: Buffer[] = []
  let arrivedBytes = 0
  let outcome: Error | 'ended' | undefined
  let wake = (): void => undefined
  request.on('data', (part: Buffer) => {
    arrived.push(part)
    if ((arrivedBytes += part.length) >= AHEAD_BYTES) request.pause()
    wake()
  })
  finished(request, (error) => {
    outcome = error ?? (request.complete ? 'ended' : new Error('unexpected EOF'))
    wake()
  })
  let memory = Buffer.alloc(0)
  for (;;) {
    if (outcome instanceof Error) throw outcome
    if (arrivedBytes > 0) {
      if (memory.length < arrivedBytes) memory = Buffer.allocUnsafeSlow(2 * arrivedBytes)
      const length = arrived.splice(0).reduce((at, part) => at + part.copy(memory, at), 0)
      arrivedBytes = 0
      request.resume()
      yield memory.subarray(0, length)
      endLoan(memory, 0, length)
    } else if (outcome === 'ended') {
      return
    } else {
      // One deadline per wait, so that the time the consumer takes does not count as idle.
      const deadline = new Deadline(clock, IDLE_TIMEOUT_MS, () => request.destroy(new Error('i/o timeout')))
      await new Promise<void>((resolve) => (wake = resolve))
      deadline.cancel()
    }
  }
}

/** Reads a whole request body. @throws Error if the connection breaks or stalls, or the body is too large */
export async function readRequestBody(request: IncomingMessage, clock: Clock): Promise<Uint8Array> {
  const deadline = new Deadline(clock, IDLE_TIMEOUT_MS, () => request.destroy(new Error('i/o timeout')))
  request.on('data', () => deadline.renew())
  try {
    return await readBody(request, MESSAGE_BYTES_MAX)
  } finally {
    deadline.cancel()
  }
}

const BODY_BYTES_MAX = 64 * 1024

/** Drops the trailing newline. @throws Error if the connection breaks or the body exceeds `BODY_BYTES_MAX` */
export async function readShortBody(response: IncomingMessage): Promise<string> {
  const body = await readBody(response, BODY_BYTES_MAX)
  return body.toString().replace(/\n$/, '')
}
