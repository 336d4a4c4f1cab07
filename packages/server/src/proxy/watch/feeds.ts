import { Feed, type FeedParts, type FeedRegistry } from './feed.ts'
import { Inboxes } from './inbox.ts'
import type { Subscriber } from './subscriber.ts'

/** The proxy's watchers at the members. */
export class Feeds implements FeedRegistry {
  readonly shared = new Map<string, Feed>()
  readonly inboxes: Inboxes
  readonly #parts: FeedParts
  /** Feeds that have not sent their create request yet. Its response is therefore current for all who join them. */
  readonly #opening = new Map<string, Feed>()

  constructor(parts: FeedParts) {
    this.inboxes = new Inboxes(parts.clock, parts.barrier)
    this.#parts = parts
  }

  /**
   * Never adds the subscriber to a shared feed directly, because a member must first check its credentials. Equal
   * subscribers of one event-loop iteration share that check.
   */
  attach(subscriber: Subscriber): void {
    if (this.#opening.size === 0) this.#parts.clock.soon(() => this.#open())
    const key = `${subscriber.receiver.identity} ${subscriber.next} ${subscriber.topic}`
    let feed = this.#opening.get(key)
    if (feed === undefined || feed.isClosed)
      this.#opening.set(key, (feed = new Feed(this.#parts, this, subscriber)))
    feed.add(subscriber)
  }

  #open(): void {
    const feeds = [...this.#opening.values()]
    this.#opening.clear()
    for (const feed of feeds) feed.start()
  }
}
