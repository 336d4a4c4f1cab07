import { eventBytes, historyBytes } from './sizes.ts'
import { V2Code, V2Error } from './v2-error.ts'
import type { V2Event } from './v2-event.ts'

export const HISTORY_CAPACITY = 1000
/** Older events are evicted early beyond this size. With text values of up to 16 KiB, the history equals etcd's. */
export const HISTORY_BYTES_MAX = 33 * 1024 * 1024

/** The limit of the evicted events that are kept for a backup. */
const BACKLOG_BYTES_MAX = 16 * 1024 * 1024
/** What an event takes on the heap, besides its texts. */
const EVENT_OVERHEAD_BYTES = 300

/** The raw ring buffer: `size` events, starting at index `front`. */
export interface EventRing {
  readonly events: readonly (V2Event | undefined)[]
  readonly front: number
  readonly size: number
}

/** A ring buffer of the latest events, at most one per store index. Invariant: the newest event is always retained. */
export class EventHistory {
  readonly #ring = Array.from<V2Event | undefined>({ length: HISTORY_CAPACITY })
  /** The size of each event in the ring. */
  readonly #sizes = new Uint32Array(HISTORY_CAPACITY)
  /** Index of the oldest event. */
  #front = 0
  #size = 0
  #bytes = 0
  /** The evicted events that a backup has yet to fetch, oldest first. Undefined before `keepAfter`, and once they are too many. */
  #backlog: V2Event[] | undefined
  #backlogBytes = 0

  /** @param events oldest first; the oldest are dropped if they exceed the limits */
  constructor(events: readonly V2Event[] = []) {
    for (const event of events) this.add(event)
  }

  add(event: V2Event): void {
    const bytes = historyBytes(event)
    this.#bytes += bytes
    while (this.#size === HISTORY_CAPACITY || (this.#size > 0 && this.#bytes > HISTORY_BYTES_MAX)) {
      this.#bytes -= this.#sizes[this.#front]!
      if (this.#backlog !== undefined) this.#keep(this.#ring[this.#front]!)
      this.#ring[this.#front] = undefined
      this.#front = (this.#front + 1) % HISTORY_CAPACITY
      this.#size--
    }
    const back = (this.#front + this.#size++) % HISTORY_CAPACITY
    this.#ring[back] = event
    this.#sizes[back] = bytes
  }

  /** Keeps the events after `index` beyond the capacity, for `after` alone. */
  keepAfter(index: number): void {
    const backlog = this.#backlog ?? []
    this.#backlog = []
    this.#backlogBytes = 0
    for (const event of backlog) if (event.node.modifiedIndex > index) this.#keep(event)
  }

  #keep(event: V2Event): void {
    this.#backlogBytes += eventBytes(event) + EVENT_OVERHEAD_BYTES
    if (this.#backlogBytes > BACKLOG_BYTES_MAX) this.#backlog = undefined
    else this.#backlog!.push(event)
  }

  /** The events after `index`, oldest first; undefined if some may have been dropped. */
  after(index: number): V2Event[] | undefined {
    const events = (this.#backlog ?? []).concat(Array.from({ length: this.#size }, (_, i) => this.#at(i)!))
    if (index + 1 < (events[0]?.node.modifiedIndex ?? Infinity)) return undefined
    return events.filter(({ node }) => node.modifiedIndex > index)
  }

  ring(): EventRing {
    return { events: [...this.#ring], front: this.#front, size: this.#size }
  }

  /**
   * Finds the first event at or after `sinceIndex` that matches a watch on `path`; undefined if there is none yet.
   *
   * Two quirks of etcd are preserved. The removal of a directory matches every path that has its key as a string
   * prefix, whether or not that path existed. Hidden keys match a recursive watch on an ancestor.
   *
   * @throws V2Error `eventIndexCleared`
   */
  find(
    path: string,
    { recursive, sinceIndex, storeIndex }: { recursive: boolean; sinceIndex: number; storeIndex: number },
  ): V2Event | undefined {
    const first = this.#at(0)?.node.modifiedIndex ?? 0
    if (sinceIndex < first) {
      const cause = `the requested history has been cleared [${first}/${sinceIndex}]`
      throw new V2Error(V2Code.eventIndexCleared, cause, storeIndex)
    }
    const below = path === '/' ? '/' : `${path}/`
    // Where indexes were skipped, this starts too early.
    for (let i = Math.max(0, this.#size - 1 - (storeIndex - sinceIndex)); i < this.#size; i++) {
      const event = this.#at(i) as V2Event
      if (event.refresh || event.node.modifiedIndex < sinceIndex) continue
      const { key } = event.node
      if (key === path || (recursive && key.startsWith(below))) return event
      const isRemoved = event.action === 'delete' || event.action === 'expire'
      if (isRemoved && event.prevNode?.dir && path.startsWith(key)) return event
    }
    return undefined
  }

  #at(position: number): V2Event | undefined {
    return this.#ring[(this.#front + position) % HISTORY_CAPACITY]
  }
}
