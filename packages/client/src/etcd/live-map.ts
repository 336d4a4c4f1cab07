import { mvccpb } from '@etcd-ts/api'
import { CompactedError } from '../watch/watch-types.ts'
import type { Limits } from './calls.ts'
import { type Entry, missing } from './entry.ts'
import { EtcdError } from './errors.ts'
import { type InvalidValueError, type InvalidValueOptions, reportInvalid } from './invalid-value.ts'
import type { Keys } from './keys.ts'
import { Listing } from './listing.ts'
import type { Found } from './requests.ts'
import type { Scope } from './keyspace.ts'
import { txn } from './txn.ts'
import { type Change, type Changes, openWatcher } from './watch.ts'

/**
 * How long `waitForRevision` waits for an event before it checks whether the range has changed at all. Doubles each
 * time.
 */
const POLL_FIRST_MS = 20
const POLL_MAX_MS = 1_000

/** The options of `Store.live`. `signal` and `timeoutMs` apply to the initial load. */
export interface LiveOptions extends Limits, InvalidValueOptions {}

/**
 * A local cache of a key range that a watch keeps up to date. Reads are synchronous.
 *
 * ```ts
 * const config = await etcd.at('/config/').live()
 * console.log(config.get('color'))
 * for await (const { events } of config.changes()) console.log(events)
 * ```
 *
 * The map lags slightly behind the cluster; use `waitForRevision` to read your own writes. It survives lost
 * connections and compactions. It stops updating when it is closed or a member rejects the watch.
 *
 * A key whose value the codec rejects is reported to `onInvalid`, and counts as deleted until it is valid again.
 */
export class LiveMap<Value> implements ReadonlyMap<string, Value>, AsyncDisposable {
  readonly #scope: Scope<Value, never>
  readonly #keys: Keys
  readonly #entries = new Map<string, Entry<Value>>()
  /** The keys that are left out because the codec rejects them, with their revisions. */
  #invalid = new Map<string, number>()
  readonly #options: InvalidValueOptions
  readonly #readers = new Set<ChangeReader<Value>>()
  /** Callbacks that wait for the revision to advance. */
  readonly #waiting = new Set<() => void>()
  readonly #ended = new AbortController()
  #revision = 0

  private constructor(scope: Scope<Value, never>, keys: Keys, options: InvalidValueOptions) {
    this.#scope = scope
    this.#keys = keys
    this.#options = options
  }

  /** @internal Use `Store.live`. */
  static async open<Value>(
    scope: Scope<Value, never>,
    keys: Keys,
    options: LiveOptions,
  ): Promise<LiveMap<Value>> {
    const map = new LiveMap(scope, keys, options)
    await map.#load(options)
    void map.#follow()
    return map
  }

  /** The revision that the map reflects. */
  get revision(): number {
    return this.#revision
  }

  /** Aborts when the map is closed or can no longer be updated. */
  get signal(): AbortSignal {
    return this.#ended.signal
  }

  // ---- ReadonlyMap

  /** The number of keys. */
  get size(): number {
    return this.#entries.size
  }

  /** Returns a key's value, or undefined if the key does not exist. */
  get(key: string): Value | undefined {
    return this.#entries.get(key)?.value
  }

  /** Whether the key exists. */
  has(key: string): boolean {
    return this.#entries.has(key)
  }

  /** Iterates over the keys, in no particular order. */
  keys(): MapIterator<string> {
    return this.#entries.keys()
  }

  /** Iterates over the values, in the order of `keys`. */
  *values(): MapIterator<Value> {
    for (const { value } of this.#entries.values()) yield value
  }

  /** Iterates over `[key, value]` pairs. Use `entry` for a key's metadata. */
  *entries(): MapIterator<[string, Value]> {
    for (const { key, value } of this.#entries.values()) yield [key, value]
  }

  /** The same as `entries`. */
  [Symbol.iterator](): MapIterator<[string, Value]> {
    return this.entries()
  }

  /** Calls `call` for each key. */
  forEach(call: (value: Value, key: string, map: ReadonlyMap<string, Value>) => void): void {
    for (const { key, value } of this.#entries.values()) call(value, key, this)
  }

  /** Returns a key with its metadata, like `Store.get`. */
  entry(key: string): Found<Value> {
    return this.#entries.get(key) ?? missing(key)
  }

  // ---- changes

  /**
   * Iterates over the changes from now on. Changes are coalesced: each step has the latest change of every key that
   * changed since the previous step, with its earlier state in `previous`. Finishes when the map is closed.
   *
   * @throws EtcdError if the map can no longer be updated
   */
  changes(): AsyncIterableIterator<Changes<Value>, undefined> {
    const reader = new ChangeReader<Value>()
    this.#readers.add(reader)
    return this.#read(reader)
  }

  /**
   * Resolves once the map reflects `revision`, for example the revision that a `put` returned.
   *
   * @throws EtcdError on timeout, or if the map is closed or has failed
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

  /** Stops updating the map and finishes all `changes` loops. */
  close(): void {
    this.#end(new EtcdError('closed', 'the live map is closed'))
  }

  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    this.close()
    return Promise.resolve()
  }

  // ---- synchronization

  /** Lists the range and applies the difference to the map. */
  async #load({ signal, timeoutMs }: Limits): Promise<void> {
    const skipped: InvalidValueError[] = []
    const onInvalid = (error: InvalidValueError): unknown => skipped.push(error)
    const listing = new Listing(this.#scope, this.#keys, { signal, timeoutMs, onInvalid })
    const entries = await listing.all()
    const gone = new Set(this.#entries.keys())
    for (const entry of entries) {
      gone.delete(entry.key)
      if (this.#entries.get(entry.key)?.revision !== entry.revision) this.#put(entry)
    }
    for (const key of gone) this.#delete(key)
    const unreported = skipped.filter(({ key, revision }) => this.#invalid.get(key) !== revision)
    this.#invalid = new Map(skipped.map(({ key, revision }) => [key, revision]))
    this.#moveTo(listing.revision!)
    for (const error of unreported) reportInvalid(error, this.#options)
  }

  /** Applies watch events until the map is closed. Never rejects. */
  async #follow(): Promise<void> {
    const { signal } = this
    try {
      for (;;) {
        try {
          const watcher = openWatcher(this.#scope, this.#keys, { from: this.#revision + 1, signal })
          for await (const { header, events } of watcher) this.#apply(events, header!.revision)
          return this.close()
        } catch (error) {
          if (!(error instanceof CompactedError)) throw error
          await this.#load({ signal, timeoutMs: Infinity })
        }
      }
    } catch (error) {
      this.#end(this.#scope.calls.errorOf(error, signal))
    }
  }

  /** Applies a watch response. One without events is a progress notification for `progress`. */
  #apply(events: readonly mvccpb.Event[], progress: number): void {
    const { space } = this.#scope
    const skipped: InvalidValueError[] = []
    const skip = (error: InvalidValueError): void => {
      skipped.push(error)
      this.#invalid.set(error.key, error.revision)
      this.#delete(error.key)
    }
    for (const { type, kv } of events) {
      // `#skipAhead` may have passed a key that was created and deleted again.
      if (kv!.modRevision <= this.#revision) continue
      if (this.#invalid.size > 0) this.#invalid.delete(space.nameOf(kv!.key))
      if (type === mvccpb.EventType.DELETE) {
        this.#delete(space.nameOf(kv!.key))
      } else {
        const entry = space.validEntryOf(kv!, skip)
        if (entry !== undefined) this.#put(entry)
      }
    }
    this.#moveTo(Math.max(this.#revision, events.at(-1)?.kv!.modRevision ?? progress))
    // Only now, so that `onInvalid` never sees half of a transaction in the map.
    for (const error of skipped) reportInvalid(error, this.#options)
  }

  #put(entry: Entry<Value>): void {
    const previous = this.#entries.get(entry.key)
    this.#entries.set(entry.key, entry)
    for (const reader of this.#readers) reader.add({ type: 'put', ...entry }, previous)
  }

  #delete(key: string): void {
    const previous = this.#entries.get(key)
    if (previous === undefined) return
    this.#entries.delete(key)
    for (const reader of this.#readers) reader.add({ type: 'delete', ...missing(key) }, previous)
  }

  #moveTo(revision: number): void {
    this.#revision = revision
    for (const wake of this.#waiting) wake()
  }

  /** Resolves when the revision advances, after `delayMs`, or when `signal` aborts. */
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

  /**
   * Advances to the current revision if no key in the range has changed. The watch does not report revisions that
   * only touch other keys.
   */
  async #skipAhead(limits: Limits): Promise<void> {
    const known = this.#revision
    const { succeeded, revision, results } = await txn(
      this.#scope,
      { if: [{ key: this.#keys, below: { revision: known + 1 } }], do: [{ count: this.#keys }] },
      limits,
    )
    // The condition cannot see deleted keys, but the count does.
    const isSame = succeeded && results[0] === this.#entries.size + this.#invalid.size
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
    for (const wake of this.#waiting) wake()
    for (const reader of this.#readers) reader.wake()
  }
}

function isClosed({ reason }: AbortSignal): boolean {
  return reason instanceof EtcdError && reason.reason === 'closed'
}

/**
 * The changes that one consumer of a live map has yet to read. Only the latest change of each key is kept, so a slow
 * consumer costs no more memory than the map itself.
 */
class ChangeReader<Value> {
  readonly #changes = new Map<string, Change<Value>>()
  #wake: () => void = () => undefined

  /** @param previous the map's entry before the change */
  add(change: Change<Value>, previous: Entry<Value> | undefined): void {
    const unseen = this.#changes.get(change.key)
    // `previous` must be the state that the consumer saw last.
    const before = unseen === undefined ? previous : unseen.previous
    this.#changes.delete(change.key)
    this.#changes.set(change.key, before === undefined ? change : { ...change, previous: before })
    this.#wake()
  }

  /** Returns and clears the pending changes. */
  take(): Change<Value>[] {
    const changes = Array.from(this.#changes.values())
    this.#changes.clear()
    return changes
  }

  /** Resolves on the next `add` or `wake`. */
  changed(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve
    })
  }

  wake(): void {
    this.#wake()
  }
}
