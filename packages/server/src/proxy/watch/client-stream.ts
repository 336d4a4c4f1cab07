import { etcdserverpb } from '@etcd-ts/api'
import { type Metadata, type ResponseBudget, type Status, type StreamCall, writeChunked } from '@etcd-ts/grpc'
import { BATCH_HEAD_BYTES } from '@etcd-ts/mvcc'
import { endLoan } from '@etcd-ts/platform'
import { denialStatus, endsOtherWatchers } from '../../api/rpc/watch-denial.ts'
import { metadataOf, statusOfError } from '../forward.ts'
import type { Batch } from './batch.ts'
import { type FeedRegistry, NO_WATCHER } from './feed.ts'
import { type Receiver, Subscriber } from './subscriber.ts'

type ResponseHeader = etcdserverpb.ResponseHeader
type WatchResponse = etcdserverpb.WatchResponse

const { WatchRequest, WatchResponse, ResponseHeader } = etcdserverpb

/** The memory of a subscriber beyond its keys. */
const SUBSCRIBER_BYTES = 1024
/** Further requests stay unread until these have been handled. */
const REQUESTS_PENDING_MAX = 1024
/** A subscriber leaves its feed rather than add to this much unread data, and resumes when the client has read it. */
const UNREAD_BYTES_MAX = 4 * 1024 * 1024
/** Larger events are buffered by reference, so that all streams share one copy. */
const COPIED_BYTES_MAX = 4096
const FRAGMENT = new Uint8Array(WatchResponse.encode({ fragment: true }))
/** Has room for a header and an id too. */
const scratch = new Uint8Array(COPIED_BYTES_MAX + BATCH_HEAD_BYTES)

interface Denial {
  readonly status: Status
  readonly compactedRevision: number
}

/** A client's watch stream. It assigns the watch ids, and responds to requests in order, as a member does. */
export class ClientStream implements Receiver {
  readonly metadata: Metadata
  readonly identity: string
  readonly #call: StreamCall
  readonly #feeds: FeedRegistry
  readonly #responseBudget: ResponseBudget
  /** Unhandled requests. A subscriber stands for its create request, and holds back the rest until it has a response. */
  readonly #requests: (Subscriber | (() => void))[] = []
  /** Includes those that the member has cancelled: their ids stay taken until the client cancels them too. */
  readonly #subscribers = new Map<bigint, Subscriber>()
  readonly #canceled = new Set<Subscriber>()
  /** Subscribers that have left their feed because they could not be sent anything. */
  readonly #held = new Set<Subscriber>()
  #nextId = 0n
  /** The newest header from a member, for the responses that the proxy makes itself. */
  #header = ResponseHeader.create()
  /** The number of subscribers that the current progress request waits for. */
  #progressPending = 0
  #isProgressRequestedAgain = false
  /** Ends the stream after the current progress request. */
  #denial: Denial | undefined
  #isFull = false

  constructor(call: StreamCall, feeds: FeedRegistry, responseBudget: ResponseBudget) {
    this.#responseBudget = responseBudget
    this.#call = call
    this.#feeds = feeds
    this.metadata = metadataOf(call)
    this.identity = JSON.stringify([...this.metadata.entries()])
    call.onMessage = (bytes) => {
      try {
        this.#receive(WatchRequest.decode(bytes))
      } catch (error) {
        this.end(statusOfError(error))
      }
    }
    call.onDrain = () => {
      this.#isFull = false
      this.#resumeHeld()
      this.#handleRequests()
    }
    call.onCancel = () => this.#close()
  }

  end(status: Status): void {
    this.#call.end(status)
    this.#close()
  }

  #close(): void {
    const all = [...this.#subscribers.values(), ...this.#requests.splice(0)]
    this.#subscribers.clear()
    for (const each of all) if (each instanceof Subscriber) this.#release(each)
  }

  // ---- requests

  #receive({ requestUnion: request }: etcdserverpb.WatchRequest): void {
    switch (request?.case) {
      case 'createRequest':
        this.#requests.push(this.#subscribe(request.value))
        break
      case 'cancelRequest':
        this.#requests.push(() => this.#cancel(request.value.watchId))
        break
      case 'progressRequest':
        this.#requests.push(() => this.#requestProgress())
    }
    this.#handleRequests()
  }

  #handleRequests(): void {
    for (let next = this.#requests[0]; next !== undefined; next = this.#requests[0]) {
      if (next instanceof Subscriber && next.creation === undefined) break
      this.#requests.shift()
      if (next instanceof Subscriber) this.#confirm(next, next.creation!)
      else next()
    }
    if (this.#isFull || this.#requests.length >= REQUESTS_PENDING_MAX) this.#call.pause(true)
    else if (this.#requests.length === 0) this.#call.pause(false)
  }

  #subscribe(request: etcdserverpb.WatchCreateRequest): Subscriber {
    const subscriber = new Subscriber(this, request)
    this.#call.hold(bytesOf(subscriber))
    this.#feeds.attach(subscriber)
    return subscriber
  }

  #release(subscriber: Subscriber): void {
    subscriber.detach()
    this.#held.delete(subscriber)
    this.#canceled.delete(subscriber)
    this.#call.hold(-bytesOf(subscriber))
  }

  #confirm(subscriber: Subscriber, creation: WatchResponse): void {
    const { watchId } = subscriber.request
    if (creation.canceled) {
      this.#release(subscriber)
      this.#write(creation)
    } else if (watchId !== 0n && this.#subscribers.has(watchId)) {
      this.#release(subscriber)
      this.#reject('mvcc: duplicate watch ID provided on the WatchStream')
    } else {
      subscriber.id = watchId === 0n ? this.#freeId() : watchId
      this.#subscribers.set(subscriber.id, subscriber)
      if (this.#held.has(subscriber)) this.#resume(subscriber)
      this.#write({ ...creation, watchId: subscriber.id })
    }
  }

  #freeId(): bigint {
    while (this.#subscribers.has(this.#nextId)) this.#nextId++
    return this.#nextId++
  }

  #reject(cancelReason: string): void {
    this.#write({ header: this.#header, watchId: NO_WATCHER, created: true, canceled: true, cancelReason })
  }

  #cancel(watchId: bigint): void {
    const subscriber = this.#subscribers.get(watchId)
    if (subscriber !== undefined) this.#remove(subscriber, { watchId })
  }

  /** @param cancellation omitted if the client is not told */
  #remove(subscriber: Subscriber, cancellation?: etcdserverpb.WatchResponseInit): void {
    this.#subscribers.delete(subscriber.id!)
    this.#release(subscriber)
    if (cancellation !== undefined) this.#write({ ...cancellation, header: this.#header, canceled: true })
    this.#stopWaitingFor(subscriber)
  }

  // ---- progress requests

  #requestProgress(): void {
    this.#isProgressRequestedAgain = this.#progressPending > 0
    if (this.#isProgressRequestedAgain || this.#canceled.size > 0) return
    this.#progressPending = this.#subscribers.size
    for (const subscriber of this.#subscribers.values()) {
      subscriber.wantsProgress = true
      subscriber.source?.requestProgress(subscriber)
    }
  }

  onProgress(subscriber: Subscriber, header: ResponseHeader): void {
    this.#note(header)
    this.#stopWaitingFor(subscriber)
  }

  #stopWaitingFor(subscriber: Subscriber): void {
    if (!subscriber.wantsProgress) return
    subscriber.wantsProgress = false
    if (--this.#progressPending > 0) return
    if (this.#denial !== undefined) return this.#endAfterProgress(this.#denial)
    this.#respondToProgress()
    if (this.#isProgressRequestedAgain) this.#requestProgress()
  }

  /**
   * One response speaks for all watchers, and clients resume from its revision. It must be neither ahead of one feed
   * nor behind what another has delivered. If there is no such revision, each watcher gets its own notification.
   */
  #respondToProgress(): void {
    const all = [...this.#subscribers.values()]
    // A member ignores the request in the same cases.
    if (all.length === 0 || this.#canceled.size > 0) return
    const isFuture = ({ request, reported, revision }: Subscriber): boolean =>
      request.startRevision > this.#header.revision || reported > revision
    if (all.some(isFuture)) return
    const common = all.reduce((lowest, { revision }) => Math.min(lowest, revision), Infinity)
    if (all.some(({ reported }) => reported > common)) {
      for (const subscriber of all) this.#notify(subscriber, subscriber.revision)
      return
    }
    for (const subscriber of all) subscriber.report(common)
    this.#write({ header: { ...this.#header, revision: common }, watchId: NO_WATCHER })
  }

  #notify(subscriber: Subscriber, revision: number): void {
    subscriber.report(revision)
    this.#write({ header: { ...this.#header, revision }, watchId: subscriber.id! })
  }

  // ---- responses from feeds

  onCreated(subscriber: Subscriber, response: WatchResponse): void {
    if (response.canceled) subscriber.detach()
    if (subscriber.creation === undefined) {
      const { header = this.#header } = response
      this.#note(header)
      subscriber.creation = response
      subscriber.begin(header.revision)
      this.#handleRequests()
    } else if (response.canceled) {
      this.onDenied(subscriber, response.cancelReason, 0)
    }
  }

  onDenied(subscriber: Subscriber, cancelReason: string, compactedRevision: number): void {
    const { id: watchId } = subscriber
    // The client has not been told of its creation. It is checked again after that.
    if (watchId === undefined) return this.#hold(subscriber)
    const isLast = this.#subscribers.size - this.#canceled.size === 1
    if (!isLast && !endsOtherWatchers(cancelReason, this.metadata))
      return this.#remove(subscriber, { watchId, cancelReason })
    const denial = (this.#denial ??= { status: denialStatus(cancelReason), compactedRevision })
    this.#sendLastProgress(subscriber, denial)
    this.#remove(subscriber)
    if (this.#subscribers.values().some(({ reported }) => reported < denial.compactedRevision))
      this.#requestProgress()
    if (this.#progressPending === 0) this.end(denial.status)
  }

  #endAfterProgress(denial: Denial): void {
    for (const subscriber of this.#subscribers.values()) this.#sendLastProgress(subscriber, denial)
    this.end(denial.status)
  }

  /** Like a member, tells a watcher where to resume only if its last event has been compacted: programs may expect events in every response. */
  #sendLastProgress(subscriber: Subscriber, { compactedRevision }: Denial): void {
    const { reported, revision } = subscriber
    if (reported < Math.min(compactedRevision, revision)) this.#notify(subscriber, revision)
  }

  onEvents(subscriber: Subscriber, batch: Batch): void {
    const watchId = this.#idOrHold(subscriber)
    if (watchId === undefined) return
    const { header, encodedHeader, lastRevision } = batch
    const encodedId = (subscriber.encodedId ??= new Uint8Array(WatchResponse.encode({ watchId })))
    const fragments = batch.from(subscriber.next)
    const budget = this.#responseBudget
    const isRereading = (): boolean => subscriber.source !== undefined && subscriber.next <= lastRevision
    if (!budget.admits(this.#call.reader, budget.unsent.costOf(fragments), this.#resumeHeld, isRereading))
      return this.#hold(subscriber)
    const acceptsMore =
      fragments.length === 1 && fragments[0]!.length <= COPIED_BYTES_MAX
        ? this.#writeCopy(encodedHeader, encodedId, fragments[0]!)
        : this.#writeShared([encodedHeader, encodedId], fragments, subscriber.request.fragment)
    if (!acceptsMore) this.#isFull = true
    this.#note(header)
    subscriber.report(lastRevision)
  }

  /** Sends a response for each fragment, or one for all. */
  #writeShared(
    head: readonly Uint8Array[],
    fragments: readonly Uint8Array[],
    isFragmented: boolean,
  ): boolean {
    const earlier = isFragmented ? fragments.slice(0, -1) : []
    for (const events of earlier) writeChunked(this.#call, [...head, FRAGMENT, events])
    return writeChunked(this.#call, [...head, ...fragments.slice(earlier.length)])
  }

  /** A hot path: every revision is a response to every subscriber. */
  #writeCopy(header: Uint8Array, id: Uint8Array, body: Uint8Array): boolean {
    const end = header.length + id.length + body.length
    scratch.set(header)
    scratch.set(id, header.length)
    scratch.set(body, end - body.length)
    const acceptsMore = this.#call.write(scratch, 0, end)
    endLoan(scratch, 0, end)
    return acceptsMore
  }

  onIdle(subscriber: Subscriber, header: ResponseHeader): void {
    this.#note(header)
    // Notifications would pile up for as long as the client does not read.
    if (subscriber.request.progressNotify && subscriber.id !== undefined && !this.#isFull)
      this.#notify(subscriber, header.revision)
  }

  onCanceled(subscriber: Subscriber, response: WatchResponse): void {
    const watchId = this.#idOrHold(subscriber)
    if (watchId === undefined) return
    subscriber.detach()
    this.#canceled.add(subscriber)
    this.#write({ ...response, watchId })
    this.#stopWaitingFor(subscriber)
  }

  /** Returns the watch id if the subscriber can be sent a response now, and otherwise takes it off its feed. */
  #idOrHold(subscriber: Subscriber): bigint | undefined {
    const isBehind =
      this.#isFull && (this.#responseBudget.isTight || this.#call.bufferedBytes >= UNREAD_BYTES_MAX)
    if (subscriber.id !== undefined && !isBehind) return subscriber.id
    this.#hold(subscriber)
    return undefined
  }

  #hold(subscriber: Subscriber): void {
    subscriber.detach()
    this.#held.add(subscriber)
  }

  readonly #resumeHeld = (): void => {
    try {
      for (const subscriber of this.#held) if (subscriber.id !== undefined) this.#resume(subscriber)
    } catch (error) {
      this.end(statusOfError(error))
    }
  }

  #resume(subscriber: Subscriber): void {
    this.#held.delete(subscriber)
    this.#feeds.attach(subscriber)
  }

  #note(header: ResponseHeader): void {
    if (header.revision >= this.#header.revision) this.#header = header
  }

  #write(response: etcdserverpb.WatchResponseInit): void {
    if (!this.#call.write(WatchResponse.encode(response))) this.#isFull = true
  }
}

function bytesOf({ request }: Subscriber): number {
  return SUBSCRIBER_BYTES + request.key.length + request.rangeEnd.length
}
