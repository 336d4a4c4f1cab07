import { ApiError } from '@etcd-ts/api'
import { type V2Event, type V2Watcher, eventText } from '@etcd-ts/v2store'
import type { ReviewedWatch } from '../../state-machine/auth/watch-reviews.ts'
import { writeChunk } from '../http/chunks.ts'
import type { HttpRequest, HttpResponse } from '../http/messages.ts'
import { cancelOnHalfClose } from '../http/responses.ts'
import { rejectsRequests } from '../condition.ts'
import { keyErrorLine, setStoreHeaders } from './responses.ts'
import { KEYS_ROOT, type KeysRequest, insufficientCredentials } from './keys-request.ts'
import type { V2Check, V2Parts } from './v2-parts.ts'
import { V2Reader } from './v2-reader.ts'

/**
 * An event-loop iteration writes to this many steps' worth of clients. The system calls happen later, where the scheduler cannot
 * measure them, so time would not bound them.
 */
const WRITE_STEPS_MAX = 4

/** A client that waits for events of a key, and the response that carries them. */
interface KeyWatch extends ReviewedWatch {
  readonly watcher: V2Watcher
  readonly response: HttpResponse
  readonly reader: V2Reader
  readonly check: V2Check
  /** The `WatchReviews.changes` of its last check. */
  reviewedAt: number
  /** It gets events only while it is permitted. */
  state: 'permitted' | 'inDoubt' | 'ended'
}

/**
 * Serves v2 watch requests. Each gets its headers immediately, then one event, or one line per event with `stream`.
 *
 * Events are written after the change that caused them, and encoded once for all clients in a batch. The events of a
 * slow client stay in its watcher, whose buffer is bounded: on overflow the watch ends.
 */
export class KeyWatches {
  readonly #parts: V2Parts
  readonly #ready = new Set<KeyWatch>()
  #isScheduled = false

  constructor(parts: V2Parts) {
    this.#parts = parts
  }

  /** @throws V2Error if the history no longer includes the requested index */
  serve(request: HttpRequest, response: HttpResponse, parsed: KeysRequest, check: V2Check): void {
    // The client may have left during its password check, and `close` would never be emitted again.
    if (response.destroyed) return
    const { cluster, loop, selfHealing, watchReviews } = this.#parts
    const { path, recursive, stream, waitIndex } = parsed
    const watcher = cluster.v2.watch(path, { recursive, stream, sinceIndex: waitIndex })
    const watch: KeyWatch = {
      watcher,
      response,
      reader: new V2Reader(response),
      check,
      // The permissions may have changed during the password check.
      reviewedAt: -1,
      state: 'permitted',
      review: () => this.#schedule(watch),
      // oxlint-disable-next-line typescript/no-floating-promises -- `#decide` catches its errors
      decide: () => void this.#decide(watch, stream || !isGoClient(request)),
    }
    watchReviews.add(watch)
    const unsubscribe = selfHealing.onChange(
      () => rejectsRequests(selfHealing.condition) && response.destroy(),
    )
    response.on('close', () => {
      unsubscribe()
      watchReviews.delete(watch)
      this.#ready.delete(watch)
      watcher.close()
    })
    setStoreHeaders(response, watcher.startIndex, loop)
    response.flushHeaders()
    cancelOnHalfClose(response)
    watcher.onReady = () => this.#schedule(watch)
    this.#schedule(watch)
  }

  #review(watch: KeyWatch): void {
    const { watchReviews } = this.#parts
    if (watch.reviewedAt === watchReviews.changes || watch.state !== 'permitted') return
    watch.reviewedAt = watchReviews.changes
    if (passesNow(watch.check)) return
    watch.state = 'inDoubt'
    watchReviews.doubt(watch)
  }

  /** @param sendsError whether a denial is written to the body. The status has been sent */
  async #decide(watch: KeyWatch, sendsError: boolean): Promise<void> {
    try {
      watch.reviewedAt = this.#parts.watchReviews.changes
      if (await watch.check()) {
        watch.state = 'permitted'
        this.#schedule(watch)
      } else {
        this.#end(watch, sendsError ? keyErrorLine(insufficientCredentials()) : undefined)
      }
    } catch (error) {
      if (error instanceof ApiError) watch.response.destroy()
      else this.#parts.barrier.fail(error, () => watch.response.destroy())
    }
  }

  #schedule(watch: KeyWatch): void {
    this.#ready.add(watch)
    this.#scheduleWrites()
  }

  /** The writes must precede the next Raft batch. A task could be postponed for several, and overflow a watcher that keeps up. */
  #scheduleWrites(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    this.#parts.scheduler.beforeSlice('watch', () => {
      this.#isScheduled = false
      this.#writeSome()
      if (this.#ready.size > 0) this.#scheduleWrites()
    })
  }

  #writeSome(): void {
    const lines = new Map<V2Event, string>()
    let left = WRITE_STEPS_MAX * this.#parts.scheduler.limits.rowsPerStep
    for (const watch of this.#ready) {
      this.#ready.delete(watch)
      try {
        this.#write(watch, lines)
      } catch (error) {
        this.#parts.barrier.fail(error, () => watch.response.destroy())
      }
      if (--left === 0) return
    }
  }

  #write(watch: KeyWatch, lines: Map<V2Event, string>): void {
    const { watcher, response, reader } = watch
    this.#review(watch)
    if (response.writableNeedDrain || watch.state !== 'permitted') return
    const resume = (): void => this.#schedule(watch)
    const isDue = (): boolean => watcher.unread.length > 0 && !response.writableNeedDrain
    while (watcher.unread.length > 0) {
      const line = lineOf(watcher.unread[0]!, lines)
      // Events cannot be read again, so waiting any longer for memory would end the watch.
      if (!this.#parts.responseBudget.admits(reader, line.length, resume, isDue) && !watcher.isFillingUp)
        return
      watcher.take()
      if (writeChunk(response, line)) continue
      response.once('drain', resume)
      return
    }
    if (watcher.end !== undefined) this.#end(watch)
  }

  #end(watch: KeyWatch, lastLine?: string): void {
    watch.state = 'ended'
    this.#parts.watchReviews.delete(watch)
    watch.response.end(lastLine)
  }
}

/** etcd's Go client takes any body for an event. After an empty one, it repeats the request, and so gets the error. */
function isGoClient({ headers }: HttpRequest): boolean {
  return headers['user-agent']?.startsWith('Go-http-client/') === true
}

function passesNow(check: V2Check): boolean {
  const result = check()
  if (typeof result === 'boolean') return result
  result.catch(() => undefined) // `#decide` verifies the password again
  return false
}

function lineOf(event: V2Event, lines: Map<V2Event, string>): string {
  let line = lines.get(event)
  if (line === undefined) {
    line = `${eventText(event, KEYS_ROOT)}\n`
    lines.set(event, line)
  }
  return line
}
