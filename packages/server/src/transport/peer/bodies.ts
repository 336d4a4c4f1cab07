import type { IncomingMessage } from 'node:http'
import type { Clock } from '@etcd-ts/platform'
import { readBody } from '../../api/http/whole-body.ts'
import { Deadline } from './deadline.ts'
import { MESSAGE_BYTES_MAX } from './message-check.ts'
import { IDLE_TIMEOUT_MS } from './stream-writer.ts'

/** Yields a request body chunk by chunk. Throws if the connection closes early or is idle for `IDLE_TIMEOUT_MS`. */
export async function* requestChunks(request: IncomingMessage, clock: Clock): AsyncGenerator<Buffer> {
  const chunks = (request as AsyncIterable<Buffer>)[Symbol.asyncIterator]()
  for (;;) {
    // One deadline per chunk, so that the time the consumer takes does not count as idle.
    const deadline = new Deadline(clock, IDLE_TIMEOUT_MS, () => request.destroy(new Error('i/o timeout')))
    let chunk: IteratorResult<Buffer>
    try {
      chunk = await chunks.next()
    } finally {
      deadline.cancel()
    }
    if (chunk.done === true) break
    yield chunk.value
  }
  if (!request.complete) throw new Error('unexpected EOF')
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
