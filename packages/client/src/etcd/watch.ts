import { etcdserverpb, mvccpb } from '@etcd-ts/api'
import { unpooled } from '@etcd-ts/platform/bytes'
import { RestoredError, type Timeline } from '../core/timeline.ts'
import { isGap, type Watcher, type WatchOptions } from '../core/watch/watch-types.ts'
import { type Entry, type Missing, missing } from './entry.ts'
import { EtcdError } from './errors.ts'
import { type InvalidValueError, type InvalidValueOptions, reportInvalid } from './invalid-value.ts'
import type { Key, Keys } from './keys.ts'
import type { Scope, Keyspace } from './keyspace.ts'
import { withToJson } from './to-json.ts'

const { FilterType } = etcdserverpb
const { EventType } = mvccpb

/** The options of `Store.watch`. */
export interface StoreWatchOptions extends InvalidValueOptions {
  /** The first revision to deliver. Default: only future changes. */
  readonly from?: number | undefined
  /** Delivers only puts or only deletions. Default: both. */
  readonly only?: 'put' | 'delete' | undefined
  /** Includes each key's previous entry, unless it has been compacted. Default: false. */
  readonly previous?: boolean | undefined
  /** Also delivers progress notifications while the keys are idle, by default every ten minutes. Default: false. */
  readonly progress?: boolean | undefined
  /** Cancels the watch, whose iteration then throws. */
  readonly signal?: AbortSignal | undefined
}

/** The changes to the watched keys at one revision. */
export interface Changes<Value> {
  /** To resume later, watch with `from: revision + 1`. */
  readonly revision: number
  /** One event per key, in the order of the writes. Empty for a progress notification or a gap. */
  readonly events: readonly Change<Value>[]
  /**
   * True if changes up to this revision were compacted before they could be delivered, or if the cluster was restored
   * from a snapshot, in which case `revision` may be lower than before. List the keys again to recover the state. The
   * watch continues with the next revision.
   */
  readonly gap: boolean
}

/** A put or delete event. */
export type Change<Value> = (
  | ({ readonly type: 'put' } & Entry<Value>)
  | ({ readonly type: 'delete' } & Missing)
) & {
  /** The key's previous entry, if it was requested, has not been compacted, and the codec accepts it. */
  readonly previous?: Entry<Value>
}

/**
 * An async iterator over changes. Each is delivered once and in order, grouped by revision.
 *
 * ```ts
 * for await (const { events } of etcd.watch(prefix('/config/'))) {
 *   for (const { type, key, value } of events) console.log(type, key, value)
 * }
 * ```
 *
 * The watch starts when it is created, not when it is first read. It resumes automatically after lost connections,
 * member failures and leader changes. A slow consumer applies backpressure and misses nothing, unless the history is
 * compacted or the cluster is restored, which is reported as a `gap`.
 * Leaving the loop or closing the client cancels the watch.
 *
 * A put whose value the codec rejects is left out and reported to `onInvalid`: the key's earlier value is then out of
 * date.
 */
export class Watch<Value> implements AsyncIterableIterator<Changes<Value>, undefined> {
  readonly #scope: Scope<Value, never>
  readonly #keys: Key | Keys
  readonly #options: StoreWatchOptions
  readonly #changes: AsyncGenerator<Changes<Value>, undefined>
  #watcher: Watcher
  #timeline: Timeline
  /** Resolves once a member has created the watch. Every later change will be delivered. */
  readonly ready: Promise<void>

  constructor(scope: Scope<Value, never>, keys: Key | Keys, options: StoreWatchOptions) {
    this.#scope = scope
    this.#keys = keys
    this.#options = options
    this.#timeline = scope.calls.core.timeline
    this.#watcher = this.#open(options.from)
    this.ready = this.#watcher.created
    this.#changes = this.#follow()
  }

  /**
   * Waits for the next changes.
   *
   * @throws EtcdError if a member rejects the watch, or `signal` aborts
   */
  next(): Promise<IteratorResult<Changes<Value>, undefined>> {
    return this.#changes.next()
  }

  /**
   * Waits for the next changes, then cancels the watch.
   *
   * @throws EtcdError as `next` does, or `closed` if the watch is closed first
   */
  async first(): Promise<Changes<Value>> {
    const { value } = await this.next()
    await this.return()
    if (value === undefined) throw new EtcdError('closed', 'the watch was closed')
    return value
  }

  /** Cancels the watch. Pending `next` calls resolve as done. */
  close(): void {
    this.#watcher.cancel()
  }

  /** Cancels the watch. Called when a `for await` loop is left. */
  async return(): Promise<IteratorResult<Changes<Value>, undefined>> {
    this.close()
    return this.#changes.return(undefined)
  }

  /** Returns the watch itself, so it can be iterated only once. */
  [Symbol.asyncIterator](): this {
    return this
  }

  /** Calls `close`, for `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.return()
  }

  #open(from: number | undefined): Watcher {
    // Not a spread, which would miss a `signal` that is a getter.
    const { only, previous, signal } = this.#options
    return openWatcher(
      this.#scope,
      this.#keys,
      { from, only, previous, signal },
      { timeline: this.#timeline },
    )
  }

  async *#follow(): AsyncGenerator<Changes<Value>, undefined> {
    const { calls, space } = this.#scope
    const { progress, signal } = this.#options
    const skip = (error: InvalidValueError): void => reportInvalid(error, this.#options, calls.core.log)
    for (;;) {
      try {
        for await (const { header, events } of this.#watcher) {
          if (events.length > 0) yield* revisionsOf(space, events, skip)
          else if (progress === true) yield { revision: header!.revision, events: [], gap: false }
        }
        return undefined
      } catch (error) {
        if (!isGap(error)) {
          if (calls.isClosed) return undefined
          throw calls.errorOf(error, signal)
        }
        if (error instanceof RestoredError) this.#timeline = error.timeline
        const revision = error instanceof RestoredError ? error.revision : error.compactRevision
        this.#watcher = this.#open(revision + 1)
        yield { revision, events: [], gap: true }
      }
    }
  }
}

/** Opens the low-level watcher of a watch or a live map. */
export function openWatcher(
  { calls, space }: Scope<unknown, never>,
  keys: Key | Keys,
  { from, only, previous, signal }: StoreWatchOptions,
  options: Pick<WatchOptions, 'timeline' | 'onInterrupted' | 'onCreated' | 'onSilent'>,
): Watcher {
  // A literal that starts with a spread would get a hidden class of its own, for 400 bytes per watcher.
  const { key, rangeEnd } = space.selectionOf(keys)
  return calls.core.watch(
    {
      key: key && unpooled(key),
      rangeEnd: rangeEnd && unpooled(rangeEnd),
      startRevision: BigInt(from ?? 0),
      prevKv: previous,
      fragment: true,
      // Always on: notifications advance the revision from which an idle watch would resume, ahead of compactions.
      progressNotify: true,
      filters: only && [only === 'put' ? FilterType.NODELETE : FilterType.NOPUT],
    },
    { requireLeader: true, noGap: true, ...(signal && { signal }), ...options },
  )
}

/**
 * Groups the events of one response by revision. A response never splits a revision. Each revision is decoded when the
 * consumer asks for it, so that `skip` is called in order with the changes.
 */
function* revisionsOf<Value>(
  space: Keyspace<Value, never>,
  events: readonly mvccpb.Event[],
  skip: (error: InvalidValueError) => void,
): Generator<Changes<Value>, void, undefined> {
  for (let next = 0; next < events.length;) {
    const revision = events[next]!.kv!.modRevision
    const changes: Change<Value>[] = []
    while (events[next]?.kv!.modRevision === revision) {
      const change = changeOf(space, events[next++]!, skip)
      if (change !== undefined) changes.push(change)
    }
    if (changes.length > 0) yield { revision, events: changes, gap: false }
  }
}

function changeOf<Value>(
  space: Keyspace<Value, never>,
  { type, kv, prevKv }: mvccpb.Event,
  skip: (error: InvalidValueError) => void,
): Change<Value> | undefined {
  const before = prevKv && space.validEntryOf(prevKv, skip)
  const previous = before && { previous: before }
  if (type === EventType.DELETE)
    return withToJson({ type: 'delete', ...missing(space.nameOf(kv!.key)), ...previous })
  const entry = space.validEntryOf(kv!, skip)
  return entry && withToJson({ type: 'put', ...entry, ...previous })
}
