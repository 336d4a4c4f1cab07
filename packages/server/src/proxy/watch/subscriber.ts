import { etcdserverpb } from '@etcd-ts/api'
import type { Metadata, Status } from '@etcd-ts/grpc'
import type { Batch } from './batch.ts'

type ResponseHeader = etcdserverpb.ResponseHeader
type WatchResponse = etcdserverpb.WatchResponse

/** A client's watch stream, as the feeds of its subscribers see it. */
export interface Receiver {
  /** What the client has sent for the member, including its token. */
  readonly metadata: Metadata
  /** Equal for streams with equal `metadata`. */
  readonly identity: string
  /** A member has accepted or rejected the subscriber. This happens again whenever the subscriber resumes. */
  onCreated(subscriber: Subscriber, response: WatchResponse): void
  onEvents(subscriber: Subscriber, batch: Batch): void
  /** A periodic progress notification. */
  onIdle(subscriber: Subscriber, header: ResponseHeader): void
  /** The response to `Source.requestProgress`. */
  onProgress(subscriber: Subscriber, header: ResponseHeader): void
  /** The member has cancelled the watcher, normally because of a compaction. */
  onCanceled(subscriber: Subscriber, response: WatchResponse): void
  /**
   * The subscriber has lost its permission, or cannot resume with its token.
   *
   * @param compactedRevision the member's; 0 if it is not known
   */
  onDenied(subscriber: Subscriber, reason: string, compactedRevision: number): void
  end(status: Status): void
}

/** A feed, as its subscribers see it. */
export interface Source {
  /** The subscribers have received all their events up to this revision. */
  readonly revision: number
  requestProgress(subscriber: Subscriber): void
  remove(subscriber: Subscriber): void
}

const FILTERS = [etcdserverpb.FilterType.NOPUT, etcdserverpb.FilterType.NODELETE]
const REVISION_MAX = BigInt(Number.MAX_SAFE_INTEGER)

/** A client's watcher. It keeps its own position in the history, so it can move from one feed to another. */
export class Subscriber {
  readonly receiver: Receiver
  readonly request: etcdserverpb.WatchCreateRequest
  /** Equal for subscribers that a member would send the same events, and so can share a feed. */
  readonly topic: string
  /** The member's response to the first create request. */
  creation: WatchResponse | undefined
  /** Set once the client has been told of the creation. */
  id: bigint | undefined
  /** The field `watch_id` of a response, from the first event on. */
  encodedId: Uint8Array | undefined
  /** Undefined while the client cannot take events. */
  source: Source | undefined
  wantsProgress = false
  /** The first revision to deliver. 0 stands for the next one, until the watcher is created. */
  start: number
  /** The highest revision up to which the client knows that it has all events. */
  reported = -Infinity
  #revision = -Infinity

  /** @param request is copied */
  constructor(receiver: Receiver, request: etcdserverpb.WatchCreateRequest) {
    const { prevKv, startRevision } = request
    const [key, rangeEnd] = [new Uint8Array(request.key), new Uint8Array(request.rangeEnd)]
    const filters = FILTERS.filter((filter) => request.filters.includes(filter))
    this.receiver = receiver
    this.request = { ...request, key, rangeEnd, filters }
    // Filters are left to the member, because they also decide when it sends progress notifications.
    const options = [receiver.metadata.get('hasleader') === 'true', prevKv, ...filters]
    this.topic = `${options.join()} ${key.length} ${Buffer.concat([key, rangeEnd]).toString('latin1')}`
    this.start = startRevision < 0n ? -1 : Number(startRevision > REVISION_MAX ? REVISION_MAX : startRevision)
  }

  /** All events up to this revision have been delivered. It is never ahead of the store. */
  get revision(): number {
    return Math.max(this.#revision, this.source?.revision ?? -Infinity)
  }

  /** The revision at which to resume. */
  get next(): number {
    return Math.max(this.start, this.revision + 1)
  }

  /** @param revision the store's, when the member created the watcher */
  begin(revision: number): void {
    if (this.start === 0) this.start = revision + 1
    this.reported = this.start - 1
    this.#revision = Math.min(this.reported, revision)
  }

  /** Records an event or a progress notification that was sent to the client. */
  report(revision: number): void {
    this.reported = revision
    this.#revision = Math.max(this.#revision, revision)
  }

  /** Leaves the current feed, if any, and keeps the position. */
  detach(): void {
    const { source, revision } = this
    this.#revision = revision
    this.source = undefined
    source?.remove(this)
  }
}
