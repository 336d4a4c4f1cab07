import type { Task } from '@etcd-ts/platform'
import { LongChunk } from '../http/chunks.ts'
import type { HttpResponse } from '../http/messages.ts'
import { failing } from './failures.ts'
import type { V2Parts } from './v2-parts.ts'

type ListingParts = Pick<V2Parts, 'scheduler' | 'barrier'>

interface Listing {
  readonly text: string
  /** What follows `text`. */
  readonly rest: Iterator<string>
  /** Computes the UTF-8 size of the whole listing. Without it, each part is an HTTP chunk of its own. */
  readonly measure?: () => Task<number>
}

/** Larger responses are written in parts of about this size. */
const PART_CHARS = 64 * 1024

/** Sends a listing and a newline as one HTTP chunk, like etcd. It runs as a scheduler task, and pauses under backpressure. */
export function writeListing(parts: ListingParts, response: HttpResponse, listing: Listing): void {
  schedule(parts, response, begin(parts, response, listing))
}

function schedule({ scheduler, barrier }: ListingParts, response: HttpResponse, task: Task<void>): void {
  scheduler.run(task, { priority: 'request' }).catch(failing(barrier, response))
}

function* begin(parts: ListingParts, response: HttpResponse, { text, rest, measure }: Listing): Task<void> {
  for (; text.length < PART_CHARS; yield) {
    const next = rest.next()
    if (next.done === true) return void response.end(`${text}\n`)
    text += next.value
  }
  if (measure === undefined) return yield* write(parts, response, { text, rest })
  const bytes = (yield* measure()) + '\n'.length
  if (response.destroyed) return
  response.flushHeaders()
  yield* write(parts, response, { text, rest }, new LongChunk(response, bytes))
}

function* write(
  parts: ListingParts,
  response: HttpResponse,
  { text, rest }: Listing,
  chunk?: LongChunk,
): Task<void> {
  for (let next = rest.next(); next.done !== true; next = rest.next()) {
    if (response.destroyed) return
    text += next.value
    if (text.length >= PART_CHARS) {
      if (!(chunk ?? response).write(text)) {
        // Reschedule instead of continuing: with a fast client, `drain` fires within the same event-loop iteration.
        response.once('drain', () =>
          schedule(parts, response, write(parts, response, { text: '', rest }, chunk)),
        )
        return
      }
      text = ''
    }
    yield
  }
  chunk?.end(`${text}\n`)
  response.end(chunk === undefined ? `${text}\n` : '')
}
