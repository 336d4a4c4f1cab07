import { signal } from '@preact/signals'
import type { Change, Etcd, Keys } from '@etcd-ts/client/web'
import type { RangeSet } from '../access/access.ts'
import { ChangeLog } from './change-log.ts'
import type { KeyEvent } from './key-event.ts'

type Listener = (changes: readonly KeyEvent[]) => void

/** The watch starts this many revisions in the past, so that the list of changes is not empty at first. */
const REVISIONS_BEFORE = 30
const KEPT_MAX = 200
/** Events are delivered in batches at this interval, which bounds the rendering cost under heavy writes. */
const PERIOD_MS = 100

/** Watches all keys that the user can read, and shares the events with every component of the page. */
export class Feed {
  /** The most recent events, newest first. */
  readonly newest = signal<readonly KeyEvent[]>([])
  /** The latest events of each key, which reach further back. */
  readonly log = new ChangeLog()
  /** Incremented when events were lost to a compaction or restore, in which case cached data may be stale. */
  readonly gaps = signal(0)
  readonly #etcd: Etcd
  readonly #abort = new AbortController()
  readonly #listeners = new Set<Listener>()
  #pending: KeyEvent[] = []

  constructor(etcd: Etcd) {
    this.#etcd = etcd
  }

  /** Watches the ranges until `stop` is called or a watch fails. @throws EtcdError */
  async run(ranges: RangeSet): Promise<void> {
    const [first] = ranges
    if (first === undefined) return
    // A stale revision only starts the watch earlier, and needs no quorum.
    const now = await this.#revision(first, { serializable: true })
    await Promise.all(ranges.map((keys) => this.#follow(keys, now)))
  }

  stop(): void {
    this.#abort.abort()
  }

  /** Subscribes to all future events. @returns a function that unsubscribes */
  listen(listener: Listener): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  async #revision(keys: Keys, { serializable = false } = {}): Promise<number> {
    const listing = this.#etcd.list(keys, { limit: 1, keysOnly: true, serializable })
    await listing.all()
    return listing.revision!
  }

  async #follow(keys: Keys, now: number): Promise<void> {
    const { signal } = this.#abort
    const from = Math.max(1, now - REVISIONS_BEFORE)
    try {
      for await (const { revision, events, gap } of this.#etcd.watch(keys, { from, signal })) {
        // A gap before `now` is history that was already compacted, unless a restore has set the revision back.
        if (gap && (revision > now || (await this.#revision(keys)) < now)) {
          this.gaps.value++
          now = Math.min(now, revision)
        }
        this.#add(events.map((event) => keyEventOf(event, revision, now)))
      }
    } catch (error) {
      if (!signal.aborted) throw error
    }
  }

  #add(changes: readonly KeyEvent[]): void {
    if (this.#pending.length === 0) setTimeout(() => this.#notify(), PERIOD_MS)
    this.#pending.push(...changes)
  }

  #notify(): void {
    const changes = this.#pending
    this.#pending = []
    if (this.#abort.signal.aborted) return
    this.newest.value = [...changes.slice(-KEPT_MAX).reverse(), ...this.newest.peek()].slice(0, KEPT_MAX)
    this.log.add(changes, Date.now())
    for (const listener of this.#listeners) listener(changes)
  }
}

function keyEventOf(event: Change<string>, revision: number, before: number): KeyEvent {
  const { key, type, version } = event
  return {
    key,
    revision,
    version,
    type: type === 'delete' ? 'deleted' : version === 1 ? 'created' : 'changed',
    atMs: revision > before ? Date.now() : undefined,
  }
}
