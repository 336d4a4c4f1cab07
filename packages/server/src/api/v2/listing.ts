import type { Task } from '@etcd-ts/platform'
import type { HttpResponse } from '../http/messages.ts'
import { failing } from './failures.ts'
import { endWith } from './responses.ts'
import type { V2Parts } from './v2-parts.ts'

type ListingParts = Pick<V2Parts, 'scheduler' | 'barrier'>

/** Larger responses are written in chunks of about this size. */
const CHUNK_CHARS = 64 * 1024

/** Streams `text`, `rest` and a newline as a scheduler task, and pauses under backpressure. */
export function writeListing(
  parts: ListingParts,
  response: HttpResponse,
  text: string,
  rest: Iterator<string>,
): void {
  parts.scheduler
    .run(write(parts, response, text, rest), { priority: 'request' })
    .catch(failing(parts.barrier, response))
}

function* write(
  parts: ListingParts,
  response: HttpResponse,
  text: string,
  rest: Iterator<string>,
): Task<void> {
  for (let next = rest.next(); next.done !== true; next = rest.next()) {
    if (response.destroyed) return
    text += next.value
    if (text.length >= CHUNK_CHARS) {
      if (!response.write(text)) {
        // Reschedule instead of continuing: with a fast client, `drain` fires within the same event-loop iteration.
        response.once('drain', () => writeListing(parts, response, '', rest))
        return
      }
      text = ''
    }
    yield
  }
  if (response.headersSent) response.end(`${text}\n`)
  else endWith(response, `${text}\n`)
}
