import { ApiError, type etcdserverpb } from '@etcd-ts/api'
import { RestoredError, type Timeline } from '../timeline.ts'

/**
 * Selects the keys to watch (`key` or `[key, rangeEnd)`) and the first revision. A `startRevision` of 0 watches
 * future changes. There is no `watchId`: watchers share streams, so the member assigns it.
 */
export type WatchRequest = Omit<etcdserverpb.WatchCreateRequestInit, 'watchId'>

/** The options of `TransportClient.watch`. */
export interface WatchOptions {
  /** Cancels the watcher, whose iteration then throws `contextCanceled`. */
  readonly signal?: AbortSignal
  /** Fails over to another member when the current one loses its leader. Default: false. */
  readonly requireLeader?: boolean
  /** With `requireLeader`, fails with `noLeader` instead of failing over. Default: false. */
  readonly endWithoutLeader?: boolean
  /** Uses a dedicated stream instead of a shared one. Default: false. */
  readonly ownStream?: boolean
  /**
   * Treats a `startRevision` equal to the compaction revision as compacted, because deletions at that revision are no
   * longer reported. A watcher that resumes on a new stream always does so. Default: false.
   */
  readonly noGap?: boolean
  /**
   * If false, the watcher gets a dedicated stream, and once it is created a broken stream finishes the iteration
   * after the buffered responses. Default: true.
   */
  readonly resume?: boolean
  /** Called when the watcher's stream has broken or is being replaced. No changes arrive until `onCreated`. */
  readonly onInterrupted?: (error: Error | undefined) => void
  /** Called whenever a member has created the watcher: at first, and on each new stream. Missed changes follow. */
  readonly onCreated?: () => void
  /**
   * With `healthChecks`, called when the member has been silent for seconds and no other one responds. The stream stays
   * open, because resuming it could run into a compaction.
   */
  readonly onSilent?: () => void
  /** @internal The timeline of `startRevision`. When it ends, the watcher fails with `RestoredError`. */
  readonly timeline?: Timeline
  /** @internal Decodes the responses of a dedicated stream. It may retain the bytes. */
  readonly decode?: ((bytes: Uint8Array) => etcdserverpb.WatchResponse) | undefined
}

/**
 * An async iterator over the watch responses for a key or range. Each event is delivered once and in order, and a
 * response never splits a revision.
 *
 * A response without events is a progress notification (`progressNotify`, `requestProgress`): no event up to its
 * header's revision was missed. After a connection or member fails, the watcher resumes from the revision after its
 * last response.
 *
 * Watchers share streams. One whose consumer falls about 1 MiB behind moves to a dedicated stream with backpressure,
 * so consumers never block each other. A slow consumer misses nothing unless the history is compacted.
 *
 * After the buffered responses, iteration throws:
 *
 * - CompactedError if the next revision has been compacted;
 * - ApiError or Error if a member rejects the watcher;
 * - ApiError `contextCanceled` if the signal aborts;
 * - ApiError or RpcError for any status that is not retryable.
 */
export interface Watcher extends AsyncIterableIterator<etcdserverpb.WatchResponse, undefined> {
  /**
   * Resolves once a member has created the watcher, which then sees all later changes. Also resolves if the watcher
   * ends first.
   */
  readonly created: Promise<void>
  /** Waits for the next response. */
  next(): Promise<IteratorResult<etcdserverpb.WatchResponse, undefined>>
  /** Requests a progress notification for all watchers on this stream. See `TransportClient.requestProgress`. */
  requestProgress(): void
  /** Cancels the watcher, as leaving a `for await` loop does. */
  cancel(): void
}

/** Thrown when the revision that a watcher needs next has been compacted. Its `reason` is `compacted`. */
export class CompactedError extends ApiError {
  /** The oldest revision that can still be watched. */
  readonly compactRevision: number
  /** The header of the response that reported the compaction. */
  readonly header: etcdserverpb.ResponseHeader | undefined

  constructor({ compactRevision, header }: etcdserverpb.WatchResponse) {
    super('compacted')
    this.compactRevision = compactRevision
    this.header = header
  }
}

/** @internal Whether a watcher has missed changes, so that its owner must read the keys again. */
export function isGap(error: unknown): error is CompactedError | RestoredError {
  return error instanceof CompactedError || error instanceof RestoredError
}

/** @internal */
export type MessageLimit = 'reported' | 'silent' | undefined
