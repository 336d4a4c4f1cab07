import type { Limits } from './calls.ts'
import { type Entry, missing } from './entry.ts'
import { EtcdError } from './errors.ts'
import type { Keys } from './keys.ts'
import { Listing } from './listing.ts'
import type { Found } from './requests.ts'
import type { Scope } from './keyspace.ts'
import { txn } from './txn.ts'
import { type Changes, Watch, type Change } from './watch.ts'

/** How long `reached` waits for a change before it asks whether there is any; twice as long each time. */
const POLL_FIRST_MS = 20
const POLL_MAX_MS = 1_000

/**
 * The values of many keys, kept right by a watch: reading them takes no call.
 *
 * ```ts
 * const config = await etcd.at('/config/').live()
 * console.log(config.get('color'))
 * for await (const { events } of config.changes()) console.log(events)
 * ```
 *
 * It is a little behind the cluster; `reached` waits until it knows of a change. It lasts until it is closed, over lost connections
 * and compaction, unless it cannot be kept right: when a member refuses the watch, or the codec a value.
 */
export class LiveMap<Value> implements ReadonlyMap<string, Value>, AsyncDisposable {
  readonly #scope: Scope<Value, never>
  readonly #keys: Keys
  readonly #entries = new Map<string, Entry<Value>>()
  readonly #readers = new Set<ChangeReader<Value>>()
  /** Wakes those that wait for a later revision. */
  readonly #waiting = new Set<() => void>()
  readonly #ended = new AbortController()
  #watch: Watch<Value> | undefined
  #revision = 0

  private constructor(scope: Scope<Value, never>, keys: Keys) {
    this.#scope = scope
    this.#keys = keys
  }

  /** @internal Programs get theirs from `Store.live`. */
  static async open<Value>(scope: Scope<Value, never>, keys: Keys, limits: Limits): Promise<LiveMap<Value>> {
    const map = new LiveMap(scope, keys)
    await map.#load(limits)
    map.#watch = new Watch(scope, keys, { from: map.#revision + 1, progress: true })
    void map.#follow(map.#watch)
    return map
  }

  /** Of the state that it shows. */
  get revision(): number {
    return this.#revision
  }

  /** Aborts when it is closed, or cannot be kept right any more. */
  get signal(): AbortSignal {
    return this.#ended.signal
  }

  // ---- as a map of values

  /** How many keys there are. */
  get size(): number {
    return this.#entries.size
  }

  /** The value of a key; undefined where there is none. */
  get(key: string): Value | undefined {
    return this.#entries.get(key)?.value
  }

  /** Whether there is such a key. */
  has(key: string): boolean {
    return this.#entries.has(key)
  }

  /** The keys, in no order that means anything. */
  keys(): MapIterator<string> {
    return this.#entries.keys()
  }

  /** The values, in the order of `keys`. */
  *values(): MapIterator<Value> {
    for (const { value } of this.#entries.values()) yield value
  }

  /** Pairs of key and value; `entry` gives more about one. */
  *entries(): MapIterator<[string, Value]> {
    for (const { key, value } of this.#entries.values()) yield [key, value]
  }

  /** As `entries`. */
  [Symbol.iterator](): MapIterator<[string, Value]> {
    return this.entries()
  }

  /** Calls a function for each key. */
  forEach(call: (value: Value, key: string, map: ReadonlyMap<string, Value>) => void): void {
    for (const { key, value } of this.#entries.values()) call(value, key, this)
  }

  /** The entry of a key, as `Store.get` gives it. */
  entry(key: string): Found<Value> {
    return this.#entries.get(key) ?? missing(key)
  }

  // ---- as something that changes

  /**
   * Tells what has changed since it was asked last, from now on: of each key the newest change, with what was there before. It ends
   * with the map.
   *
   * @throws EtcdError when the map cannot be kept right any more
   */
  changes(): AsyncIterableIterator<Changes<Value>, undefined> {
    const reader = new ChangeReader<Value>()
    this.#readers.add(reader)
    return this.#read(reader)
  }

  /**
   * Resolves when the map knows of a revision: after `await config.reached(revision)` it shows what a `put` with that revision has
   * written.
   *
   * @throws EtcdError when it takes longer than `timeoutMs`, or the map is over
   */
  async waitForRevision(revision: number, limits?: Limits): Promise<void> {
    const { calls } = this.#scope
    const left = calls.sharedLimits(limits)
    await calls.waiting(left(), async (signal) => {
      for (let pollMs = POLL_FIRST_MS; this.#revision < revision; pollMs *= 2) {
        this.signal.throwIfAborted()
        await this.#advance(Math.min(pollMs, POLL_MAX_MS), signal)
        if (this.#revision < revision) await this.#skipAhead({ signal })
      }
    })
  }

  /** Alias of `waitForRevision`. */
  reached(revision: number, limits?: Limits): Promise<void> {
    return this.waitForRevision(revision, limits)
  }

  /** Ends it: its values no longer change, and loops over its changes end. */
  close(): void {
    this.#end(new EtcdError('closed', 'the live map is closed'))
  }

  /** As `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    this.close()
    return Promise.resolve()
  }

  // ---- kept right

  /** Reads all keys, and finds what has changed. */
  async #load(limits: Limits): Promise<void> {
    const listing = new Listing(this.#scope, this.#keys, limits)
    const entries = await listing.all()
    const gone = new Set(this.#entries.keys())
    for (const entry of entries) {
      gone.delete(entry.key)
      if (this.#entries.get(entry.key)?.revision !== entry.revision) this.#put(entry)
    }
    for (const key of gone) this.#delete(key)
    this.#moveTo(listing.revision!)
  }

  /** Follows the watch until the end. Does not throw. */
  async #follow(watch: Watch<Value>): Promise<void> {
    try {
      for await (const { revision, events, gap } of watch) {
        if (gap) await this.#load({ signal: this.signal, timeoutMs: Infinity })
        // What it tells up to there was in what has been read.
        if (gap || revision <= this.#revision) continue
        for (const event of events) {
          if (event.type === 'delete') this.#delete(event.key)
          else this.#put(entryOf(event))
        }
        this.#moveTo(revision)
      }
      this.close()
    } catch (error) {
      this.#end(error)
    }
  }

  #put(entry: Entry<Value>): void {
    const previous = this.#entries.get(entry.key)
    this.#entries.set(entry.key, entry)
    for (const reader of this.#readers) reader.add({ type: 'put', ...entry }, previous)
  }

  #delete(key: string): void {
    const previous = this.#entries.get(key)
    this.#entries.delete(key)
    for (const reader of this.#readers) reader.add({ type: 'delete', ...missing(key) }, previous)
  }

  #moveTo(revision: number): void {
    this.#revision = revision
    for (const wake of this.#waiting) wake()
  }

  /** Resolves when the map has moved on, or else after `delayMs`, or when `signal` aborts. */
  #advance(delayMs: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        timer.cancel()
        this.#waiting.delete(wake)
        signal.removeEventListener('abort', wake)
        resolve()
      }
      const timer = this.#scope.calls.clock.setTimer(delayMs, wake)
      this.#waiting.add(wake)
      signal.addEventListener('abort', wake)
    })
  }

  /** Moves on to the revision of now if none of the keys has changed since ours: a watch does not tell of other keys. */
  async #skipAhead(limits: Limits): Promise<void> {
    const known = this.#revision
    const { succeeded, revision, results } = await txn(
      this.#scope,
      { if: [{ key: this.#keys, below: { revision: known + 1 } }], do: [{ count: this.#keys }] },
      limits,
    )
    // A key that was deleted is missing from the count.
    const isSame = succeeded && results[0] === this.#entries.size
    if (isSame && this.#revision === known) this.#moveTo(revision)
  }

  async *#read(reader: ChangeReader<Value>): AsyncGenerator<Changes<Value>, undefined> {
    try {
      for (;;) {
        const events = reader.take()
        if (events.length > 0) yield { revision: this.#revision, events, gap: false }
        else if (!this.signal.aborted) await reader.changed()
        else if (isClosed(this.signal)) return undefined
        else throw this.signal.reason
      }
    } finally {
      this.#readers.delete(reader)
    }
  }

  #end(reason: unknown): void {
    if (this.signal.aborted) return
    this.#ended.abort(reason)
    this.#watch?.close()
    for (const wake of this.#waiting) wake()
    for (const reader of this.#readers) reader.wake()
  }
}

/** Without what makes it a change. */
function entryOf<Value>({ key, value, revision, created, version, lease }: Entry<Value>): Entry<Value> {
  return { key, value, revision, created, version, lease }
}

function isClosed({ reason }: AbortSignal): boolean {
  return reason instanceof EtcdError && reason.reason === 'closed'
}

/**
 * What a reader of a live map has not seen yet: of each key the newest change alone, so that a slow reader costs no more memory
 * than the map itself.
 */
class ChangeReader<Value> {
  readonly #changes = new Map<string, Change<Value>>()
  #wake: () => void = () => undefined

  /** @param previous what the map has had */
  add(change: Change<Value>, previous: Entry<Value> | undefined): void {
    const unseen = this.#changes.get(change.key)
    // What was there when the reader looked last.
    const before = unseen === undefined ? previous : unseen.previous
    this.#changes.delete(change.key)
    this.#changes.set(change.key, before === undefined ? change : { ...change, previous: before })
    this.#wake()
  }

  /** All of them, which are none then. */
  take(): Change<Value>[] {
    const changes = Array.from(this.#changes.values())
    this.#changes.clear()
    return changes
  }

  /** Resolves when something has been added, or `wake` is called. */
  changed(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve
    })
  }

  wake(): void {
    this.#wake()
  }
}
