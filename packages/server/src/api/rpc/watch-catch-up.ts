import { type ResponseBudget, type ResponseReader, UnsentChunks } from '@etcd-ts/grpc'
import { BATCH_HEAD_BYTES, type WatchBatch, type Watcher } from '@etcd-ts/mvcc'
import { COPIED_BYTES_MAX, type WatchEvents } from './watch-writer.ts'

/** etcd splits a watcher's history after this many of its revisions. */
const REVISIONS_MAX = 1000
/** With its header, a response stays within the 4 MiB that gRPC clients accept by default. etcd has no such limit. */
const EVENT_BYTES_MAX = 4 * 1024 * 1024 - BATCH_HEAD_BYTES
/**
 * What a gRPC connection may have collected or unread. Its later responses have to wait behind that, and its client, such as a
 * proxy, assembles the responses of all its streams at the same time.
 */
const CONNECTION_BYTES_MAX = 64 * 1024 * 1024

/** By connection. */
const collected = new WeakMap<object, { bytes: number }>()

const HEADROOM = new Uint8Array(BATCH_HEAD_BYTES)

/**
 * The responses that a stream is collecting for its watchers that catch up, from the small batches in which the hub reads the history.
 *
 * As in etcd, their headers have the store's revision, so a client that resumes after that revision skips the responses that are
 * still to come. It works with etcd if its history fits into one response, so ours end no sooner than etcd's, unless memory is short.
 */
export class CatchUpResponses<W extends Watcher> {
  readonly #budget: ResponseBudget
  readonly #respond: (watcher: W, events: WatchEvents, batch: WatchBatch) => void
  readonly #responses = new Map<W, CatchUpResponse>()
  readonly #reader: ResponseReader
  readonly #collected: { bytes: number }

  /** @param respond sends the events, of which the last come from `batch`. It may remove watchers, but must not throw */
  constructor(
    budget: ResponseBudget,
    reader: ResponseReader,
    respond: (watcher: W, events: WatchEvents, batch: WatchBatch) => void,
  ) {
    this.#budget = budget
    this.#respond = respond
    this.#reader = reader
    this.#collected = collected.get(reader.connection) ?? { bytes: 0 }
    collected.set(reader.connection, this.#collected)
  }

  get isEmpty(): boolean {
    return this.#responses.size === 0
  }

  /** A response above half of the room would make the other large ones wait for it. */
  get #bytesMax(): number {
    return Math.max(EVENT_BYTES_MAX, this.#reader.acceptsAnySize ? this.#budget.roomBytes / 2 : 0)
  }

  /** Adds a batch to the watcher's next response, and sends those that it fills. `advanced` must follow. */
  add(watcher: W, batch: WatchBatch): void {
    const bytesMax = this.#bytesMax
    let response = this.#take(watcher) ?? new CatchUpResponse(batch, bytesMax)
    for (let left = response.add(batch, 0); left !== undefined; left = response.add(batch, left)) {
      this.#send(watcher, response)
      if (watcher.state === 'gone') return
      response = new CatchUpResponse(batch, bytesMax)
    }
    this.#responses.set(watcher, response)
    this.#collected.bytes += response.sizeBytes
  }

  /** Sends the watcher's response if it is complete, or if there is no memory to keep it. */
  advanced(watcher: W, storeRevision: number): void {
    const response = this.#responses.get(watcher)
    if (response === undefined) return
    // A resync can lower the store's revision.
    const isComplete = watcher.next > Math.min(response.untilRevision, storeRevision)
    if (isComplete) response.revision = watcher.next - 1
    const reader = this.#reader
    // The budget takes all that a stream has queued for one response, and counts shared events in it for each watcher.
    const isCrowded = reader.acceptsAnySize
      ? this.#responses.size > 1 && this.#collected.bytes > this.#bytesMax
      : this.#collected.bytes + reader.waitingBytes > CONNECTION_BYTES_MAX
    if (isComplete || isCrowded || this.#budget.isTight) this.#send(watcher, this.#take(watcher)!)
    else response.retain(this.#budget)
  }

  sendAll(): void {
    for (const watcher of this.#responses.keys()) this.#send(watcher, this.#take(watcher)!)
  }

  #send(watcher: W, response: CatchUpResponse): void {
    // Its events were charged once for all watchers, and a copy for each cannot wait for room any more. So copies,
    // which are faster, stop well before they would make memory short.
    response.mayCopy = this.#budget.unsent.totalBytes < this.#budget.roomBytes / 4
    this.#respond(watcher, response, response.batch)
    // Only now, so that the transport takes over the charge instead of asking for the same memory again.
    response.release()
  }

  /** Removes the watcher's response, if it has one, without sending it. */
  discard(watcher: W): void {
    this.#take(watcher)?.release()
  }

  /** The response stays charged to the budget. */
  #take(watcher: W): CatchUpResponse | undefined {
    const response = this.#responses.get(watcher)
    if (response === undefined) return undefined
    this.#responses.delete(watcher)
    this.#collected.bytes -= response.sizeBytes
    return response
  }

  clear(): void {
    for (const watcher of this.#responses.keys()) this.discard(watcher)
  }
}

class CatchUpResponse implements WatchEvents {
  /** The response is complete once its watcher has passed this revision, which the store had when it was begun. */
  readonly untilRevision: number
  revision: number
  lastRevision = 0
  count = 0
  sizeBytes = 0
  /** The latest that it was offered. */
  batch: WatchBatch
  mayCopy = true
  readonly #bytesMax: number
  #revisions = 0
  /** Views of the batches, which other watchers share. */
  readonly #chunks: Uint8Array[] = []
  #retained: UnsentChunks | undefined
  #retainedCount = 0

  /** Creates an empty response. */
  constructor(batch: WatchBatch, bytesMax: number) {
    this.#bytesMax = bytesMax
    this.batch = batch
    this.untilRevision = batch.revision
    this.revision = batch.revision
  }

  get chunks(): readonly Uint8Array[] | undefined {
    return this.mayCopy && this.sizeBytes <= COPIED_BYTES_MAX ? undefined : this.#chunks
  }

  get bytes(): Uint8Array {
    return Buffer.concat([HEADROOM, ...this.#chunks])
  }

  /**
   * Adds as many revisions of a batch as fit. One always fits into an empty response.
   *
   * @param from the index of the first of them in the batch
   * @returns the index of the first one that is left, if any
   */
  add(batch: WatchBatch, from: number): number | undefined {
    this.batch = batch
    this.revision = batch.revision
    const { parts } = batch
    if (parts === undefined) {
      const chunks = batch.chunks ?? [batch.bytes.subarray(BATCH_HEAD_BYTES)]
      const bytes = chunks.reduce((sum, { length }) => sum + length, 0)
      if (!this.#take(batch.lastRevision, batch.count, bytes)) return 0
      for (const chunk of chunks) this.#chunks.push(chunk)
      return undefined
    }
    const start = parts[from - 1]?.end ?? BATCH_HEAD_BYTES
    let at = start
    let next = from
    for (; next < parts.length; next++) {
      const { revision, count, end } = parts[next]!
      if (!this.#take(revision, count, end - at)) break
      at = end
    }
    if (at > start) this.#chunks.push(batch.bytes.subarray(start, at))
    return next < parts.length ? next : undefined
  }

  /** Counts a revision, if it fits. */
  #take(revision: number, count: number, bytes: number): boolean {
    const isFull = this.#revisions === REVISIONS_MAX || this.sizeBytes + bytes > this.#bytesMax
    if (isFull && this.#revisions > 0) return false
    this.#revisions++
    this.lastRevision = revision
    this.count += count
    this.sizeBytes += bytes
    return true
  }

  /** Charges the budget with the events so far, until `release`. */
  retain({ unsent }: ResponseBudget): void {
    this.#retained ??= new UnsentChunks(unsent)
    while (this.#retainedCount < this.#chunks.length)
      this.#retained.push(this.#chunks[this.#retainedCount++]!)
  }

  release(): void {
    this.#retained?.clear()
  }
}
