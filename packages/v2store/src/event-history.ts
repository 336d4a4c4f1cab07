import { eventBytes } from './sizes.ts'
import { V2Code, V2Error } from './v2-error.ts'
import type { V2Event } from './v2-event.ts'

/** Events that are kept, of the whole store. */
export const HISTORY_CAPACITY = 1000
/** Fewer are kept if their keys and values have more bytes than this. Up to 16 KiB a value, the history equals etcd's. */
export const HISTORY_BYTES_MAX = 33 * 1024 * 1024

/** The events as they lie in the ring: `size` of them from `front` on. */
export interface EventRing {
  readonly events: readonly (V2Event | undefined)[]
  readonly front: number
  readonly size: number
}

/** Keeps the last events of the store in a ring, one for each index. The newest one is always among them. */
export class EventHistory {
  readonly #ring = Array.from<V2Event | undefined>({ length: HISTORY_CAPACITY })
  /** The place of the oldest. */
  #front = 0
  #size = 0
  #bytes = 0

  /** @param events oldest first; of too many the oldest are dropped */
  constructor(events: readonly V2Event[] = []) {
    for (const event of events) this.add(event)
  }

  add(event: V2Event): void {
    this.#bytes += eventBytes(event)
    while (this.#size === HISTORY_CAPACITY || (this.#size > 0 && this.#bytes > HISTORY_BYTES_MAX)) {
      this.#bytes -= eventBytes(this.#ring[this.#front]!)
      this.#ring[this.#front] = undefined
      this.#front = (this.#front + 1) % HISTORY_CAPACITY
      this.#size--
    }
    this.#ring[(this.#front + this.#size++) % HISTORY_CAPACITY] = event
  }

  ring(): EventRing {
    return { events: [...this.#ring], front: this.#front, size: this.#size }
  }

  /**
   * The first event that a watcher of `path` would be told, not before `sinceIndex`; undefined when it has not happened yet.
   *
   * As in etcd, a watcher of what was below a removed directory finds that event, whether or not its path was there, and so
   * does one whose path merely begins with the same letters; hidden keys are found from above.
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
    for (let i = sinceIndex - first; i < this.#size; i++) {
      const event = this.#at(i) as V2Event
      if (event.refresh) continue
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
