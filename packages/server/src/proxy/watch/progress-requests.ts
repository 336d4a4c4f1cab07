import type { Clock, Timer } from '@etcd-ts/platform'
import type { Subscriber } from './subscriber.ts'

const RETRY_FIRST_MS = 50
const RETRY_MAX_MS = 1000
/** An idle feed asks this often, so that it does not have to resume from a compacted revision. */
const IDLE_INTERVAL_MS = 30_000

/**
 * A feed's progress requests, one at a time. A member ignores a request while the watcher is behind, so each is
 * repeated until it gets a response.
 */
export class ProgressRequests {
  readonly #clock: Clock
  readonly #send: () => void
  /** The subscribers that the outstanding request is for. Undefined if there is no such request. */
  #current: Set<Subscriber> | undefined
  /** The subscribers that have asked since. The response may be older than what they have seen. */
  readonly #next = new Set<Subscriber>()
  #timer: Timer | undefined
  #retryMs = RETRY_FIRST_MS

  constructor(clock: Clock, send: () => void) {
    this.#clock = clock
    this.#send = send
  }

  add(subscriber: Subscriber): void {
    this.#next.add(subscriber)
  }

  delete(subscriber: Subscriber): void {
    this.#current?.delete(subscriber)
    this.#next.delete(subscriber)
  }

  /** Sends a request unless one is outstanding. */
  ask(): void {
    if (this.#current === undefined) this.#ask()
  }

  /** Completes the outstanding request. The subscribers that ask again meanwhile share the next one. */
  onResponse(notify: (subscriber: Subscriber) => void): void {
    for (const subscriber of this.#current ?? []) notify(subscriber)
    this.#current = undefined
  }

  /** Sends the next request now if a subscriber waits for it, and otherwise when the feed itself needs it. */
  plan(need: 'soon' | 'idle' | 'never'): void {
    this.stop()
    if (need !== 'soon') this.#retryMs = RETRY_FIRST_MS
    if (this.#next.size > 0) this.#ask()
    else if (need === 'soon') this.#askSoon()
    else if (need === 'idle') this.#askIn(IDLE_INTERVAL_MS)
  }

  stop(): void {
    this.#timer?.cancel()
  }

  #ask(): void {
    this.#current ??= new Set()
    for (const subscriber of this.#next) this.#current.add(subscriber)
    this.#next.clear()
    this.#askSoon()
    this.#send()
  }

  #askSoon(): void {
    this.#askIn(this.#retryMs)
    this.#retryMs = Math.min(2 * this.#retryMs, RETRY_MAX_MS)
  }

  #askIn(delayMs: number): void {
    this.stop()
    this.#timer = this.#clock.setTimer(delayMs, () => this.#ask())
  }
}
