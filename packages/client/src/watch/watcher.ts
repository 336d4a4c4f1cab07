import { ApiError, type etcdserverpb, type mvccpb } from '@etcd-ts/api'
import type { AuthRetry } from '../auth-retry.ts'
import { withResolver } from '../async.ts'
import type { Watcher, WatchOptions, WatchRequest } from './watch-types.ts'

type WatchResponse = etcdserverpb.WatchResponse
type Result = IteratorResult<WatchResponse, undefined>

/** Added to the encoded size of each response that waits for its reader. */
const RESPONSE_OVERHEAD_BYTES = 256

/** The events that a watcher reports to its stream. */
export interface WatcherOwner {
  /** The watcher has ended, for whatever reason. */
  onEnded(watcher: BufferedWatcher): void
  /** It should be given no more, or may be again. */
  onFull(watcher: BufferedWatcher, full: boolean): void
  requestProgress(): void
}

interface Waiting {
  readonly response: WatchResponse
  readonly costBytes: number
}

interface Reader {
  readonly resolve: (result: Result) => void
  readonly reject: (error: Error) => void
}

export interface BufferOptions extends Pick<WatchOptions, 'noGap'> {
  /** With this many bytes waiting, the stream is not read any further until half of them are left. */
  readonly bufferBytes: number
}

/** One watcher. A stream puts responses in, a reader takes them out, and the watcher knows from where a new stream has to go on. */
export class BufferedWatcher implements Watcher {
  readonly created: Promise<void>
  /** Its id on the current stream, once it is created there. */
  id: bigint | undefined
  /** Set once its credentials have been rejected since the watcher was last created. */
  authRetry: AuthRetry | undefined
  owner: WatcherOwner
  readonly #request: WatchRequest
  readonly #bufferBytes: number
  readonly #resolveCreated: () => void
  #signal: AbortSignal | undefined
  /** The first revision that has not been delivered; 0 before the creation of a watcher without a start. */
  #nextRevision: bigint
  /** Whether a member has to prove that it has all history from that revision on. */
  #mustDetectGap: boolean
  /** The beginning of a response that comes in fragments. */
  #partial: { readonly response: WatchResponse; readonly sizeBytes: number } | undefined
  #waiting: Waiting[] = []
  #taken = 0
  #waitingBytes = 0
  #full = false
  #readers: Reader[] = []
  #over = false
  #error: Error | undefined

  constructor(request: WatchRequest, owner: WatcherOwner, { bufferBytes, noGap = false }: BufferOptions) {
    this.#request = request
    this.owner = owner
    this.#bufferBytes = bufferBytes
    this.#nextRevision = request.startRevision ?? 0n
    this.#mustDetectGap = noGap
    const { promise, resolve } = withResolver<void>()
    this.created = promise
    this.#resolveCreated = resolve
  }

  get over(): boolean {
    return this.#over
  }

  // ---- the stream's side

  /** The request that creates it on the current stream, from the first revision that has not been delivered. */
  get createRequest(): etcdserverpb.WatchCreateRequestInit {
    // Members take watchers from the revision that they have compacted at, although they have forgotten the keys that were
    // deleted there. A watcher from the revision before is refused then, and else its first revision is dropped.
    const isEarlier = this.#mustDetectGap && this.#nextRevision > 1n
    return { ...this.#request, startRevision: this.#nextRevision - (isEarlier ? 1n : 0n) }
  }

  onCreated({ watchId, header }: WatchResponse): void {
    this.id = watchId
    this.authRetry = undefined
    this.#mustDetectGap = true
    // The watcher must see all later changes, even if the stream breaks before the first one.
    if (this.#nextRevision === 0n) this.#nextRevision = BigInt(header?.revision ?? 0) + 1n
    this.#resolveCreated()
  }

  /** Takes a response. One that comes in fragments is delivered, and counts, when it is complete. */
  onResponse(response: WatchResponse, sizeBytes: number): void {
    const { response: whole, sizeBytes: before } = this.#partial ?? { response, sizeBytes: 0 }
    if (whole !== response) for (const event of response.events) whole.events.push(event)
    this.#partial = response.fragment ? { response: whole, sizeBytes: before + sizeBytes } : undefined
    if (response.fragment) return
    whole.fragment = false
    if (whole.events.length > 0 && !this.#dropKnown(whole.events)) return
    const revision = BigInt(whole.events.at(-1)?.kv?.modRevision ?? whole.header?.revision ?? 0)
    if (revision >= this.#nextRevision) this.#nextRevision = revision + 1n
    this.#deliver(whole, before + sizeBytes)
  }

  /** Drops events that were delivered before, or not asked for. @returns false when none is left */
  #dropKnown(events: mvccpb.Event[]): boolean {
    const isNew = ({ kv }: mvccpb.Event): boolean => BigInt(kv!.modRevision) >= this.#nextRevision
    if (isNew(events[0]!)) return true
    const first = events.findIndex(isNew)
    events.splice(0, first < 0 ? events.length : first)
    return events.length > 0
  }

  /** Takes a progress report for the whole stream. Old members send it ahead of events, so the watcher cannot go on from there. */
  onStreamProgress(response: WatchResponse, sizeBytes: number): void {
    this.#deliver(response, sizeBytes)
  }

  /** The stream is gone, and with it the beginning of an unfinished response. */
  onStreamLost(): void {
    this.id = undefined
    this.#partial = undefined
  }

  /** Ends it. The reader gets the responses that wait, then the error, if any. */
  end(error?: Error): void {
    this.#close(error)
  }

  // ---- the reader's side

  /** Ends it when `signal` aborts. */
  endOn(signal: AbortSignal): void {
    this.#signal = signal
    if (signal.aborted) this.#onAbort()
    else signal.addEventListener('abort', this.#onAbort)
  }

  readonly #onAbort = (): void => {
    this.#abandon(new ApiError('contextCanceled', { cause: this.#signal?.reason }))
  }

  next(): Promise<Result> {
    const waiting = this.#waiting[this.#taken]
    if (waiting !== undefined) {
      this.#take(waiting)
      return Promise.resolve({ done: false, value: waiting.response })
    }
    return new Promise((resolve, reject) => {
      this.#readers.push({ resolve, reject })
      if (this.#over) this.#dismissReaders()
    })
  }

  return(): Promise<Result> {
    this.cancel()
    return Promise.resolve({ done: true, value: undefined })
  }

  requestProgress(): void {
    if (!this.#over) this.owner.requestProgress()
  }

  cancel(): void {
    this.#abandon(undefined)
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  #deliver(response: WatchResponse, sizeBytes: number): void {
    const reader = this.#readers.shift()
    if (reader !== undefined) {
      reader.resolve({ done: false, value: response })
      return
    }
    const costBytes = sizeBytes + RESPONSE_OVERHEAD_BYTES
    this.#waiting.push({ response, costBytes })
    this.#waitingBytes += costBytes
    if (this.#waitingBytes >= this.#bufferBytes) this.#setFull(true)
  }

  #take({ costBytes }: Waiting): void {
    this.#taken++
    if (this.#taken * 2 >= this.#waiting.length) {
      this.#waiting = this.#waiting.slice(this.#taken)
      this.#taken = 0
    }
    this.#waitingBytes -= costBytes
    if (this.#waitingBytes <= this.#bufferBytes / 2) this.#setFull(false)
  }

  #setFull(full: boolean): void {
    if (this.#full === full || this.#over) return
    this.#full = full
    this.owner.onFull(this, full)
  }

  /** Ends it, and drops the responses that have not been read. */
  #abandon(error: Error | undefined): void {
    this.#waiting = []
    this.#taken = 0
    this.#error = undefined
    this.#close(error)
  }

  #close(error: Error | undefined): void {
    if (this.#over) return
    this.#setFull(false)
    this.#over = true
    this.#error = error
    this.#signal?.removeEventListener('abort', this.#onAbort)
    this.owner.onEnded(this)
    this.#resolveCreated()
    this.#dismissReaders()
  }

  /** The first reader behind the last response gets the error; all others learn that there are no more. */
  #dismissReaders(): void {
    for (const { resolve, reject } of this.#readers) {
      const error = this.#error
      this.#error = undefined
      if (error === undefined) resolve({ done: true, value: undefined })
      else reject(error)
    }
    this.#readers = []
  }
}
