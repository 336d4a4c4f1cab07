import { ApiError, type etcdserverpb } from '@etcd-ts/api'

/**
 * The keys of a watcher (`key`, or `[key, rangeEnd)`) and its first revision, `startRevision`; 0 stands for the
 * changes after its creation. There is no `watchId`: watchers share streams, so the member chooses it.
 */
export type WatchRequest = Omit<etcdserverpb.WatchCreateRequestInit, 'watchId'>

/** How a watcher follows its keys. */
export interface WatchOptions {
  /** Ends the watcher with `contextCanceled`. */
  readonly signal?: AbortSignal
  /**
   * A member that has lost its leader ends the watcher's stream, and the watcher goes on at another. Default: false.
   */
  readonly requireLeader?: boolean
  /** With `requireLeader`: a lost leader ends the watcher with `noLeader`. */
  readonly endWithoutLeader?: boolean
  /** A stream of its own from the beginning. Default: false. */
  readonly ownStream?: boolean
  /**
   * Refuses to begin at the revision of a compaction, as if it were compacted, too: members have forgotten the keys
   * that were deleted there. Default: false. A watcher that goes on after a broken connection always does so.
   */
  readonly noGap?: boolean
  /**
   * False: once the watcher is created, a broken stream ends the iteration, after the responses that have arrived. Such a watcher
   * has a stream of its own. Default: true.
   */
  readonly resume?: boolean
}

/**
 * The changes of a key or range, in order, each once: `for await (const response of client.watch(..))`.
 *
 * A response holds whole revisions. One without events reports progress (`progressNotify`, `Client.requestProgress`):
 * nothing has been missed up to the revision in its header. A watcher survives broken connections and members that go
 * away: it goes on elsewhere, from the revision after the last response.
 *
 * Watchers of a client share a stream. One whose reader lags behind by about 1 MiB moves to a stream of its own,
 * which then waits for it, so that readers may wait for each other. A slow reader misses nothing, unless the history
 * is compacted meanwhile.
 *
 * After the last response, iterating throws: CompactedError when the history that the watcher needs next is
 * compacted; ApiError or Error when a member refuses the watcher; ApiError `contextCanceled` when the signal aborts;
 * ApiError or RpcError for a status that another attempt would not change.
 */
export interface Watcher extends AsyncIterableIterator<etcdserverpb.WatchResponse, undefined> {
  /** Resolves when a member has created the watcher, which then sees all later changes; also when the watcher has ended. */
  readonly created: Promise<void>
  /** The next response. */
  next(): Promise<IteratorResult<etcdserverpb.WatchResponse, undefined>>
  /** Asks for progress of all watchers on its stream. See `TransportClient.requestProgress`. */
  requestProgress(): void
  /** Ends the watcher, like leaving a loop over it. */
  cancel(): void
}

/** The history that a watcher needs is compacted. */
export class CompactedError extends ApiError {
  /** The first revision that can be watched. */
  readonly compactRevision: number
  /** The header of the response that reported it. */
  readonly header: etcdserverpb.ResponseHeader | undefined

  constructor({ compactRevision, header }: etcdserverpb.WatchResponse) {
    super('compacted')
    this.compactRevision = compactRevision
    this.header = header
  }
}
