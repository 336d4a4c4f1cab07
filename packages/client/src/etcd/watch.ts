import { etcdserverpb, mvccpb } from '@etcd-ts/api'
import { CompactedError, type Watcher } from '../watch/watch-types.ts'
import { type Entry, type Missing, missing } from './entry.ts'
import { EtcdError } from './errors.ts'
import type { Key, Keys } from './keys.ts'
import type { Scope, Keyspace } from './keyspace.ts'

const { FilterType } = etcdserverpb
const { EventType } = mvccpb

/** Of `watch`. */
export interface StoreWatchOptions {
  /** The first revision to tell of. Default: what happens from now on. */
  readonly from?: number | undefined
  /** Only puts, or only deletions. Default: both. */
  readonly only?: 'put' | 'delete' | undefined
  /** Events hold what was there before, unless that has been compacted. Default: false. */
  readonly previous?: boolean | undefined
  /** Also tells, every ten minutes, up to which revision nothing was missed when nothing happens. Default: false. */
  readonly progress?: boolean | undefined
  /** Ends the watch; its loop throws then. */
  readonly signal?: AbortSignal | undefined
}

/** What one revision has changed among the keys that are watched. */
export interface Changes<Value> {
  /** A watch that goes on later asks for `from: revision + 1`. */
  readonly revision: number
  /** One for each key, in the order in which they were made. Empty for progress, and for a gap. */
  readonly events: readonly Change<Value>[]
  /**
   * True: changes up to this revision may be missing, because the history was compacted before it could be read. Whoever has
   * to know the state reads the keys again; the watch goes on with the next revision.
   */
  readonly gap: boolean
}

/** A key that was put, or is not there any more. */
export type Change<Value> = (
  ({ readonly type: 'put' } & Entry<Value>) | ({ readonly type: 'delete' } & Missing)
) & {
  /** What was there before, if it was asked for and is still known. */
  readonly previous?: Entry<Value>
}

/**
 * The changes of keys, each once and in order, a revision at a time:
 *
 * ```ts
 * for await (const { events } of etcd.watch(prefix('/config/'))) {
 *   for (const { type, key, value } of events) console.log(type, key, value)
 * }
 * ```
 *
 * It begins when it is made, not when it is first read. Lost connections, members that go away and changes of the leader are
 * got over unseen. A reader that is slow holds the member back, and loses nothing unless it is compacted meanwhile, which is
 * told as a `gap`. Leaving the loop ends the watch, and so does closing the client.
 */
export class Watch<Value> implements AsyncIterableIterator<Changes<Value>, undefined> {
  readonly #scope: Scope<Value, never>
  readonly #keys: Key | Keys
  readonly #options: StoreWatchOptions
  readonly #changes: AsyncGenerator<Changes<Value>, undefined>
  #watcher: Watcher
  /** Resolves when a member watches: what is changed after that will be told. */
  readonly ready: Promise<void>

  constructor(scope: Scope<Value, never>, keys: Key | Keys, options: StoreWatchOptions) {
    this.#scope = scope
    this.#keys = keys
    this.#options = options
    this.#watcher = this.#open(options.from)
    this.ready = this.#watcher.created
    this.#changes = this.#follow()
  }

  /** @throws EtcdError when the member refuses the watch, a codec a value, or `signal` aborts */
  next(): Promise<IteratorResult<Changes<Value>, undefined>> {
    return this.#changes.next()
  }

  /** Waits for the next changes and ends the watch. @throws EtcdError, also when the watch ends without any */
  async first(): Promise<Changes<Value>> {
    const { value } = await this.next()
    await this.return()
    if (value === undefined) throw new EtcdError('closed', 'the watch was closed')
    return value
  }

  /** Ends the watch: whoever waits for changes learns that there are no more. */
  close(): void {
    this.#watcher.cancel()
  }

  /** As `close`: what leaving a loop calls. */
  async return(): Promise<IteratorResult<Changes<Value>, undefined>> {
    this.close()
    return this.#changes.return(undefined)
  }

  /** Itself: a loop that was left has ended it. */
  [Symbol.asyncIterator](): this {
    return this
  }

  /** As `close`, for `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.return()
  }

  #open(from: number | undefined): Watcher {
    const { only, previous, signal } = this.#options
    const { calls, space } = this.#scope
    return calls.core.watch(
      {
        ...space.selectionOf(this.#keys),
        startRevision: BigInt(from ?? 0),
        prevKv: previous,
        fragment: true,
        // Whatever was asked for: it moves the place from which a quiet watch would have to go on.
        progressNotify: true,
        filters: only && [only === 'put' ? FilterType.NODELETE : FilterType.NOPUT],
      },
      { requireLeader: true, noGap: true, ...(signal && { signal }) },
    )
  }

  async *#follow(): AsyncGenerator<Changes<Value>, undefined> {
    const { calls, space } = this.#scope
    const { progress, signal } = this.#options
    for (;;) {
      try {
        for await (const { header, events } of this.#watcher) {
          if (events.length > 0) yield* revisionsOf(space, events)
          else if (progress === true) yield { revision: header!.revision, events: [], gap: false }
        }
        return undefined
      } catch (error) {
        if (!(error instanceof CompactedError)) {
          if (calls.isClosed) return undefined
          throw calls.errorOf(error, signal)
        }
        const revision = error.compactRevision
        this.#watcher = this.#open(revision + 1)
        yield { revision, events: [], gap: true }
      }
    }
  }
}

/** A response of a member, which holds whole revisions. */
function revisionsOf<Value>(
  space: Keyspace<Value, never>,
  events: readonly mvccpb.Event[],
): Changes<Value>[] {
  const revisions: Changes<Value>[] = []
  let changes: Change<Value>[] = []
  let revision = 0
  for (const event of events) {
    const { modRevision } = event.kv!
    if (modRevision !== revision) {
      revision = modRevision
      changes = []
      revisions.push({ revision, events: changes, gap: false })
    }
    changes.push(changeOf(space, event))
  }
  return revisions
}

function changeOf<Value>(space: Keyspace<Value, never>, { type, kv, prevKv }: mvccpb.Event): Change<Value> {
  const pair = kv!
  const previous = prevKv && { previous: space.entryOf(prevKv) }
  return type === EventType.PUT
    ? { type: 'put', ...space.entryOf(pair), ...previous }
    : { type: 'delete', ...missing(space.nameOf(pair.key)), ...previous }
}
