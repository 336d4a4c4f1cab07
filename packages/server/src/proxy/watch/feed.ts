import { errorReason, etcdserverpb } from '@etcd-ts/api'
import type { SocketTransport } from '@etcd-ts/client/sockets'
import {
  Code,
  GrpcError,
  InternalStatus,
  type Metadata,
  MetadataList,
  type Status,
  type TransportStream,
} from '@etcd-ts/grpc'
import type { Barrier, Clock, Task, Timer } from '@etcd-ts/platform'
import { COMPACTION_TRAILER, SHARING_METADATA, denialIn } from '../../api/rpc/watch-denial.ts'
import { tokenOf } from '../../state-machine/auth/requesters.ts'
import type { Counters } from '../../common/metrics/index.ts'
import type { Rewriting } from '../namespace.ts'
import { Batch, splitEvents } from './batch.ts'
import { Inbox, type Inboxes } from './inbox.ts'
import { ProgressRequests } from './progress-requests.ts'
import type { Source, Subscriber } from './subscriber.ts'

type ResponseHeader = etcdserverpb.ResponseHeader
type WatchResponse = etcdserverpb.WatchResponse

export interface FeedParts {
  readonly members: SocketTransport
  readonly rewriting: Rewriting
  readonly barrier: Barrier
  readonly clock: Clock
  readonly metrics: Counters['proxy']
}

export interface FeedRegistry {
  /** By credentials and topic, the feed into which the others merge. It has caught up with its member. */
  readonly shared: Map<string, Feed>
  readonly inboxes: Inboxes
  /** Gives a detached subscriber a new feed. */
  attach(subscriber: Subscriber): void
}

const { WatchRequest, ResponseHeader, WatchService } = etcdserverpb

/** The id in responses that belong to no watcher. */
export const NO_WATCHER = -1n
const PROGRESS_REQUEST = { case: 'progressRequest', value: {} } as const
const RETRY_FIRST_MS = 50
const RETRY_MAX_MS = 1000
/** A member is replaced if it takes longer to create a watcher, or to reach a revision that another one has reported. */
const STALL_MS = 10_000
/** How long a resuming subscriber that requires a leader waits for an election. */
const ELECTION_WAIT_MS = 5000
/**
 * How long new feeds avoid a member. The watchers of one stream are spread over all members, so otherwise one bad member
 * would end or delay every stream. It is cheap to try one again that refuses at once.
 */
const AVOID_REFUSING_MS = 5000
const AVOID_STALLED_MS = 60_000

/**
 * One watcher at a member, and the subscribers that it serves.
 *
 * A feed begins with subscribers that have the same topic, start revision and credentials, so the member checks the
 * permission of every subscriber, exactly as if it had connected directly. Once the feed has reached the shared feed of its
 * topic and credentials, it hands its subscribers over and closes. All subscribers of a feed therefore lose their permission together, and
 * the member tells them. If its stream breaks, they begin again in new feeds, each with its own token.
 *
 * Each feed has its own stream, because a member ignores a progress request while any watcher of the stream is behind.
 */
export class Feed implements Source {
  revision = -Infinity
  readonly #parts: FeedParts
  readonly #registry: FeedRegistry
  readonly #topic: string
  readonly #request: etcdserverpb.WatchCreateRequest
  readonly #metadata: MetadataList
  /** Its key among the shared feeds. It has the token, unless the member has said which tokens are equivalent. */
  #sharingKey = ''
  /** The first revision that a subscriber needs; 0 for the next one. */
  readonly #start: number
  readonly #subscribers = new Set<Subscriber>()
  readonly #progress: ProgressRequests
  readonly #closed = new AbortController()
  #stream: TransportStream | undefined
  /** The start revision of the latest create request. */
  #requested = 0
  /** Undefined until the member has created the watcher that stays. */
  #watchId: bigint | undefined
  /** The store's revision at the creation. The feed has caught up when it reaches it. */
  #createdAt: number | undefined
  #fragments: Uint8Array[] = []
  /** Set for the releases of etcd that respond to a progress request ahead of pending events. */
  #isProgressEarly = false
  #stall: { readonly timer: Timer; readonly untilRevision: number } | undefined

  constructor(parts: FeedParts, registry: FeedRegistry, { topic, request, receiver, next }: Subscriber) {
    this.#parts = parts
    this.#registry = registry
    this.#topic = topic
    this.#request = request
    this.#metadata = MetadataList.from({
      ...Object.fromEntries(receiver.metadata.entries()),
      [SHARING_METADATA]: 'true',
    })
    this.#start = next
    this.#progress = new ProgressRequests(parts.clock, () => this.#send(PROGRESS_REQUEST))
  }

  get isClosed(): boolean {
    return this.#closed.signal.aborted
  }

  // ---- subscribers

  add(subscriber: Subscriber): void {
    if (this.#subscribers.size > 0) this.#parts.metrics.watchersCoalescing++
    this.#subscribers.add(subscriber)
    subscriber.source = this
    if (subscriber.wantsProgress) this.requestProgress(subscriber)
  }

  remove(subscriber: Subscriber): void {
    this.#subscribers.delete(subscriber)
    this.#progress.delete(subscriber)
    if (this.#subscribers.size > 0) {
      this.#parts.metrics.watchersCoalescing--
      return
    }
    this.#withdraw()
    this.#closed.abort()
  }

  #moveAll(to: (subscriber: Subscriber) => void): void {
    for (const subscriber of this.#subscribers) {
      subscriber.detach()
      to(subscriber)
    }
  }

  /** Merges into the shared feed unless that is ahead, or becomes the shared feed if there is none. */
  #share(): void {
    const { revision } = this
    const shared = this.#registry.shared.get(this.#sharingKey)
    if (shared === this || this.isClosed) return
    // Until it has made progress, the member may yet report that the start revision has been compacted.
    if (revision < Math.min(this.#start, this.#createdAt!) && !this.#isProgressEarly) return
    if (shared !== undefined && shared.revision < Math.max(this.#start, revision + 1)) {
      this.#moveAll((subscriber) => shared.add(subscriber))
      shared.#expect(revision)
    } else if (this.#watchId !== undefined && revision >= this.#createdAt!) {
      if (shared === undefined) this.#registry.shared.set(this.#sharingKey, this)
      else this.#expect(shared.revision)
    }
  }

  /** Leaves a partitioned or frozen member, which shows by not reaching a revision that another feed has. */
  #expect(revision: number): void {
    if (revision <= this.revision || this.#isProgressEarly || this.#stall !== undefined) return
    this.#watchForStall(revision)
    this.#progress.ask()
  }

  #watchForStall(untilRevision: number): void {
    const { clock, members } = this.#parts
    const stream = this.#stream!
    const timer = clock.setTimer(STALL_MS, () => {
      members.avoid(stream, AVOID_STALLED_MS)
      stream.cancel()
    })
    this.#stall = { timer, untilRevision }
  }

  #endStall(): void {
    this.#stall?.timer.cancel()
    this.#stall = undefined
  }

  // ---- the stream

  /** Serves the subscribers until none is left. An unexpected exception ends their streams. */
  start(): void {
    this.#run().catch(this.#fail)
  }

  readonly #fail = (exception: unknown): void => {
    const { code, message } = new InternalStatus(exception)
    this.#parts.barrier.fail(exception, () => {
      for (const { receiver } of this.#subscribers) receiver.end({ code, message })
    })
  }

  async #run(): Promise<void> {
    const { clock } = this.#parts
    let electionEndMs: number | undefined
    for (let retryMs = RETRY_FIRST_MS; !this.isClosed; retryMs = Math.min(2 * retryMs, RETRY_MAX_MS)) {
      const status = await this.#serve()
      const wasCreated = this.#createdAt !== undefined
      const denial = status && denialIn(status.message)
      if (denial !== undefined) {
        const compactedRevision = Number(status?.metadata.get(COMPACTION_TRAILER) ?? 0)
        for (const subscriber of this.#subscribers)
          subscriber.receiver.onDenied(subscriber, denial, compactedRevision)
      } else if (status !== undefined && !isConnectionLoss(status)) {
        // A member rejects a new stream at once without a leader, but ends an open one only after waiting for one.
        const mayWait =
          !wasCreated &&
          errorReason(status.message) === 'noLeader' &&
          clock.monotonicMs() < (electionEndMs ??= clock.monotonicMs() + ELECTION_WAIT_MS)
        for (const { creation, receiver } of this.#subscribers)
          if (!mayWait || creation === undefined) receiver.end(status)
      }
      await clock.sleep(retryMs, this.#closed.signal)
      if (wasCreated) this.#moveAll((subscriber) => this.#registry.attach(subscriber))
    }
  }

  /** Opens a stream, and resolves when it has ended: with its error, unless another member may do better. */
  #serve(): Promise<GrpcError | undefined> {
    const { members } = this.#parts
    return new Promise((resolve, reject) => {
      let isOver = false
      const onEnd = (status: GrpcError | undefined): void => {
        if (isOver) return
        isOver = true
        const stream = this.#stream
        this.#withdraw()
        stream?.cancel()
        const isRefused = stream !== undefined && status !== undefined && isRefusal(status)
        resolve(isRefused && members.avoid(stream, AVOID_REFUSING_MS) ? undefined : status)
      }
      const fail = (error: unknown): void => (error instanceof GrpcError ? onEnd(error) : reject(error))
      const inbox = new Inbox(this.#registry.inboxes, {
        handle: (responses) => this.#handle(responses),
        fail,
        pause: (paused) => this.#stream?.pause(paused),
      })
      const listener = {
        onHeaders: (headers: Metadata) => this.#identify(headers),
        onMessage: (bytes: Uint8Array) => inbox.add(bytes),
        onEnd: (status: GrpcError | undefined) => inbox.end(() => onEnd(status)),
        onDrain: () => undefined,
      }
      const options = { metadata: this.#metadata, movable: true, signal: this.#closed.signal }
      members
        .stream(WatchService.Watch.path, listener, options)
        .then((stream) => {
          if (!isOver && !this.isClosed) this.#begin(stream)
        })
        .catch(fail)
    })
  }

  #identify(headers: Metadata): void {
    const user = headers.get(SHARING_METADATA)
    const credentials = user === undefined ? { token: tokenOf({ metadata: this.#metadata }) } : { user }
    this.#sharingKey = `${JSON.stringify(credentials)} ${this.#topic}`
  }

  #begin(stream: TransportStream): void {
    this.#stream = stream
    this.#isProgressEarly = false
    this.#watchForStall(Infinity)
    // Only a member that ignores the state of its watchers responds to this on a stream without any.
    this.#send(PROGRESS_REQUEST)
    this.#create(this.#start)
  }

  /** Stops using the stream. */
  #withdraw(): void {
    const { shared } = this.#registry
    if (shared.get(this.#sharingKey) === this) shared.delete(this.#sharingKey)
    this.#stream = undefined
    this.#watchId = undefined
    this.#progress.stop()
    this.#endStall()
  }

  #send(requestUnion: NonNullable<etcdserverpb.WatchRequestInit['requestUnion']>): void {
    this.#stream?.write(this.#parts.rewriting.request(WatchRequest.encode({ requestUnion })))
  }

  #create(start: number): void {
    this.#requested = start
    const options = { startRevision: BigInt(start), watchId: 0n, progressNotify: true, fragment: true }
    this.#send({ case: 'createRequest', value: { ...this.#request, ...options } })
  }

  // ---- responses

  *#handle(responses: readonly Uint8Array[]): Task<void> {
    const batches: Batch[] = []
    for (const bytes of responses) {
      if (this.#stream === undefined) return
      const [response, events] = splitEvents(this.#parts.rewriting.response(bytes))
      const { watchId, fragment, header = ResponseHeader.create() } = response
      if (events.length === 0) {
        yield* this.#deliver(batches.splice(0))
        this.#receive(response, header)
      } else if (watchId === this.#watchId) {
        this.#fragments.push(events)
        if (!fragment) batches.push(new Batch(header, this.#fragments.splice(0)))
      }
    }
    yield* this.#deliver(batches)
  }

  /** Handles a response without events. */
  #receive(response: WatchResponse, header: ResponseHeader): void {
    const { created, canceled, watchId } = response
    if (this.#stream === undefined) return
    if (created) this.#onCreated(response, header)
    else if (watchId === NO_WATCHER && this.#watchId === undefined) this.#isProgressEarly = true
    else if (watchId === NO_WATCHER) this.#onProgress(header)
    else if (watchId !== this.#watchId) return
    else if (canceled) this.#onCanceled(response)
    else this.#onIdle(header)
  }

  #onCreated(response: WatchResponse, { revision }: ResponseHeader): void {
    const start = this.#start
    if (!response.canceled) {
      this.#createdAt = revision
      this.revision = start === 0 ? revision : Math.min(start - 1, revision)
    }
    for (const subscriber of this.#subscribers) subscriber.receiver.onCreated(subscriber, response)
    this.#share()
    if (this.#stream === undefined) return
    // A watcher that starts in the future cannot be shared, and gets no response to progress requests. It is replaced
    // by one that starts now, or by the original again if the store has reached the start in the meantime.
    const wanted = start > revision ? 0 : start
    if (wanted !== this.#requested) {
      this.#send({ case: 'cancelRequest', value: { watchId: response.watchId } })
      this.#create(wanted)
      return
    }
    this.#endStall()
    this.#watchId = response.watchId
    this.#share()
    this.#planProgress()
  }

  /** Subscribers that join in between are served too, because the feed's revision advances only afterwards. */
  *#deliver(batches: readonly Batch[]): Task<void> {
    if (batches.length === 0) return
    this.#parts.metrics.eventsCoalescing += batches.length * (this.#subscribers.size - 1)
    for (const subscriber of this.#subscribers) {
      for (const batch of batches) {
        if (subscriber.source !== this) break
        if (subscriber.next <= batch.lastRevision) subscriber.receiver.onEvents(subscriber, batch)
      }
      // Not after the only subscriber: the batches of many such feeds would wait together, and survive garbage collections.
      if (this.#subscribers.size > 1) yield
    }
    // Not the header's revision: for a watcher that is behind, that is the store's.
    this.#advance(batches.at(-1)!.lastRevision)
    this.#share()
  }

  #onIdle(header: ResponseHeader): void {
    for (const subscriber of this.#subscribers)
      if (subscriber.next - 1 <= header.revision) subscriber.receiver.onIdle(subscriber, header)
    this.#advance(header.revision)
    this.#share()
  }

  #onCanceled(response: WatchResponse): void {
    const { compactRevision } = response
    const lostUntil = compactRevision === 0 ? Infinity : Math.max(compactRevision, this.#start + 1)
    for (const subscriber of this.#subscribers)
      if (subscriber.next < lostUntil) subscriber.receiver.onCanceled(subscriber, response)
    this.#moveAll((subscriber) => this.#registry.attach(subscriber))
  }

  #advance(revision: number): void {
    this.revision = Math.max(this.revision, revision)
    if (this.#stall !== undefined && this.revision >= this.#stall.untilRevision) this.#endStall()
  }

  // ---- progress requests

  requestProgress(subscriber: Subscriber): void {
    this.#progress.add(subscriber)
    if (this.#watchId !== undefined) this.#progress.ask()
  }

  #onProgress(header: ResponseHeader): void {
    if (!this.#isProgressEarly) this.#advance(header.revision)
    this.#progress.onResponse((subscriber) => subscriber.receiver.onProgress(subscriber, header))
    this.#share()
    this.#planProgress()
  }

  /** On a quiet range, only progress requests show that a feed has caught up and can merge. */
  #planProgress(): void {
    if (this.#stream === undefined) return
    const isSettled = this.#registry.shared.get(this.#sharingKey) === this && this.#stall === undefined
    this.#progress.plan(this.#isProgressEarly ? 'never' : isSettled ? 'idle' : 'soon')
  }
}

/** Whether the member has gone away, as opposed to having refused the stream for a reason that the client must learn. */
function isConnectionLoss(status: Status): boolean {
  const { code } = status
  return (
    !isRefusal(status) && (code === Code.Unavailable || code === Code.Cancelled || code === Code.Internal)
  )
}

/** Whether the state of this member, rather than the request, has ended the stream. */
function isRefusal({ message }: Status): boolean {
  const reason = errorReason(message)
  return reason === 'noLeader' || reason === 'notSupportedForLearner'
}
