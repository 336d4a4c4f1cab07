import { eventBytes } from './sizes.ts'
import type { V2Event } from './v2-event.ts'

/** Limit on the unread events of all watchers together. An event that several watchers share counts once. */
export const UNREAD_BYTES_MAX = 32 * 1024 * 1024
/** The total is recomputed after this many bytes of new events, so the limit can be exceeded by about this much. */
const COUNT_EVERY_BYTES = 4 * 1024 * 1024

export interface EventReader {
  /** Oldest first. */
  readonly unread: readonly V2Event[]
  /** Drops the unread events and ends the watcher. */
  abandon(): void
}

/**
 * Bounds the memory that slow clients can pin. Over the limit, the watchers that are furthest behind are ended first.
 */
export class UnreadEvents {
  /** The watchers that have unread events. Watchers add and remove themselves. */
  readonly readers = new Set<EventReader>()
  #uncountedBytes = 0

  /** Must be called for every event, before it is delivered. */
  makeRoomFor(event: V2Event): void {
    if (this.readers.size === 0) return
    this.#uncountedBytes += eventBytes(event)
    if (this.#uncountedBytes < COUNT_EVERY_BYTES) return
    this.#uncountedBytes = 0
    const events = new Set<V2Event>()
    for (const { unread } of this.readers) for (const each of unread) events.add(each)
    let bytes = 0
    const newestFirst = [...events].sort((a, b) => b.index - a.index)
    const tooOld = newestFirst.find((each) => (bytes += eventBytes(each)) > UNREAD_BYTES_MAX)
    if (tooOld === undefined) return
    for (const reader of this.readers) if (reader.unread[0]!.index <= tooOld.index) reader.abandon()
  }
}
