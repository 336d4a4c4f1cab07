import { eventBytes } from './sizes.ts'
import type { V2Event } from './v2-event.ts'

/** The unread events of all watchers may have this many bytes. An event counts once, however many wait for it. */
export const UNREAD_BYTES_MAX = 32 * 1024 * 1024
/** They are counted whenever this many bytes of events have happened. */
const COUNT_EVERY_BYTES = 4 * 1024 * 1024

export interface EventReader {
  /** Oldest first. */
  readonly unread: readonly V2Event[]
  /** Drops its unread events and ends it. */
  abandon(): void
}

/** Bounds the memory that clients hold by not reading: the watchers that are furthest behind end first. */
export class UnreadEvents {
  /** The watchers that have unread events. They add and remove themselves. */
  readonly readers = new Set<EventReader>()
  #uncountedBytes = 0

  /** Call it for each event of the store. */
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
