import type { IncomingMessage } from 'node:http'
import type { Clock } from '@etcd-ts/platform'
import { readBody } from '../http/whole-body.ts'
import { Deadline } from './deadline.ts'
import { MESSAGE_BYTES_MAX } from './message-check.ts'
import { IDLE_TIMEOUT_MS } from './stream-writer.ts'

/** Yields the body of a request as it arrives. Throws when the connection breaks before the end, or nothing arrives for a while. */
export async function* requestChunks(request: IncomingMessage, clock: Clock): AsyncGenerator<Buffer> {
  const chunks = (request as AsyncIterable<Buffer>)[Symbol.asyncIterator]()
  for (;;) {
    // The time that the reader spends on a chunk does not count.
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

/** Reads the whole body of a request. @throws Error when the connection breaks or stalls, or the body is too long */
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

/**
 * Reads a short answer as text, without the newline at its end.
 *
 * @throws Error when the connection breaks, or the answer is longer than any that members give
 */
export async function readShortBody(response: IncomingMessage): Promise<string> {
  const body = await readBody(response, BODY_BYTES_MAX)
  return body.toString().replace(/\n$/, '')
}
