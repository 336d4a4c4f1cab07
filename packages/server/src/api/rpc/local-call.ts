import type { Socket } from 'node:net'
import {
  type RequestMemory,
  type ResponseReader,
  Code,
  type CancelReason,
  EVICTED,
  InternalStatus,
  type Metadata,
  type Status,
  type StreamCall,
  type StreamMethod,
  type UnaryCall,
  type UnaryMethod,
} from '@etcd-ts/grpc'
import { type Barrier, type Clock, type Timer, TIMER_MS_MAX } from '@etcd-ts/platform'
import type { CallObserver, GrpcMetrics } from '../../common/metrics/index.ts'
import { statusOf } from './respond.ts'

/** The memory of a queued message beyond its bytes. */
const MESSAGE_BYTES = 128

export interface LocalCaller {
  /** See `ResponseReader`. */
  readonly acceptsAnySize?: boolean
  /** The message is valid only during the call. @returns false to pause the service until `LocalCall.drained` */
  onMessage(message: Uint8Array): boolean
  /**
   * Receives a large unary response in chunks, instead of `onMessage` and `onEnd`. If omitted, the chunks are
   * concatenated.
   *
   * @param chunks split at field boundaries, possibly of nested messages
   */
  onChunks?(chunks: readonly Uint8Array[]): void
  /** Receives a stream message in chunks. If omitted, they are concatenated. @returns see `onMessage` */
  onChunkedMessage?(chunks: readonly Uint8Array[], bytes: number): boolean
  /** See `UnaryCall.applied`. */
  onApplied?(): void
  /** The response bytes that the client has not read yet. */
  bufferedBytes(): number
  /** The last callback. It is not called after `cancel`. @param byService false if the deadline expired */
  onEnd(status: Status, byService: boolean): void
  /** Called if `onEnd` has thrown, to end the caller's request in some other way. */
  onBroken?(): void
  /** Called whenever the service starts or resumes accepting messages. */
  onResume(): void
}

export interface LocalCallOptions {
  /** `/package.Service/Method`. */
  readonly path: string
  readonly metadata: Metadata
  /** The connection of the client on whose behalf the call is made, if any. */
  readonly socket?: Socket | undefined
  /** Is charged with what the service holds. Omitted for the calls that a member makes for itself. */
  readonly memory?: RequestMemory | undefined
  /** Undefined for no timeout. */
  readonly timeoutMs: number | undefined
  readonly clock: Clock
  readonly barrier: Barrier
  /** Omitted for the calls that a member makes for itself. */
  readonly metrics?: GrpcMetrics | undefined
}

/** An in-process call of a service. It implements both the service's and the caller's side. */
export class LocalCall implements UnaryCall, StreamCall, ResponseReader {
  readonly path: string
  readonly metadata: Metadata
  readonly socket: Socket | undefined
  /** Response headers and trailers, in the order in which they were set. */
  readonly headers: (readonly [name: string, value: string])[] = []
  readonly trailers: (readonly [name: string, value: string])[] = []

  onCancel: ((reason: CancelReason) => void) | undefined
  onEnded: ((code: number) => void) | undefined
  onMessage: ((message: Uint8Array) => void) | undefined
  onHalfClose: (() => void) | undefined
  onDrain: (() => void) | undefined

  readonly #caller: LocalCaller
  readonly #clock: Clock
  readonly #barrier: Barrier
  readonly #deadlineMs: number | undefined
  readonly #timer: Timer | undefined
  readonly #held: Uint8Array[] = []
  readonly #metrics: GrpcMetrics | undefined
  /** Set when the call starts. */
  #observer: CallObserver | undefined
  readonly #memory: RequestMemory | undefined
  #heldBytes = 0
  #startedMs = 0
  #started = false
  #halfClosed = false
  #paused = false
  #ended = false

  constructor(caller: LocalCaller, options: LocalCallOptions) {
    const { path, metadata, socket, timeoutMs, clock, barrier, metrics } = options
    this.path = path
    this.metadata = metadata
    this.socket = socket
    this.#caller = caller
    this.#clock = clock
    this.#barrier = barrier
    this.#metrics = metrics
    this.#memory = options.memory
    // A deadline beyond the longest timer counts as none.
    if (timeoutMs === undefined || timeoutMs > TIMER_MS_MAX) return
    this.#deadlineMs = clock.monotonicMs() + timeoutMs
    this.#timer = clock.setTimer(timeoutMs, () => barrier.run(() => this.#expire()))
  }

  // The service's side.

  get ended(): boolean {
    return this.#ended
  }

  get bufferedBytes(): number {
    return this.#caller.bufferedBytes()
  }

  get reader(): ResponseReader {
    return this
  }

  get connection(): object {
    return this.#caller
  }

  get acceptsAnySize(): boolean {
    return this.#caller.acceptsAnySize === true
  }

  get waitingCalls(): number {
    return this.isReading ? 0 : 1
  }

  get waitingBytes(): number {
    return this.bufferedBytes
  }

  get isReading(): boolean {
    return this.bufferedBytes === 0
  }

  remainingMs(): number | undefined {
    return this.#deadlineMs === undefined ? undefined : this.#deadlineMs - this.#clock.monotonicMs()
  }

  hold(bytes: number): void {
    if (this.#ended) return
    this.#heldBytes += bytes
    this.#memory?.hold(bytes)
  }

  setHeader(name: string, value: string): void {
    this.headers.push([name, value])
  }

  setTrailer(name: string, value: string): void {
    this.trailers.push([name, value])
  }

  applied(): void {
    this.#caller.onApplied?.()
  }

  respond(bytes: Uint8Array, start = 0, end = bytes.length): void {
    if (this.#ended) return
    this.write(bytes, start, end)
    this.#end({ code: Code.Ok, message: '' }, true)
  }

  respondChunks(chunks: readonly Uint8Array[]): Promise<void> {
    if (this.#caller.onChunks === undefined) this.respond(Buffer.concat(chunks))
    else if (!this.#ended && this.#hasMemoryFor(chunks)) {
      this.#observer?.sent(lengthOf(chunks))
      this.#close(Code.Ok)
      this.#caller.onChunks(chunks)
    }
    return Promise.resolve()
  }

  fail(status: Status): void {
    this.#end(status, true)
  }

  write(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
    if (this.#ended) return true
    if (this.#memory?.account.rejectsResponse(end - start, this) === true) {
      this.#evict()
      return true
    }
    this.#observer?.sent(end - start)
    return this.#caller.onMessage(bytes.subarray(start, end))
  }

  writeChunks(chunks: readonly Uint8Array[]): boolean {
    if (this.#ended) return true
    if (this.#caller.onChunkedMessage === undefined) return this.write(Buffer.concat(chunks))
    if (!this.#hasMemoryFor(chunks)) return true
    const bytes = lengthOf(chunks)
    this.#observer?.sent(bytes)
    return this.#caller.onChunkedMessage(chunks, bytes)
  }

  #hasMemoryFor(chunks: readonly Uint8Array[]): boolean {
    if (this.#memory?.account.rejectsChunks(chunks, this) === true) this.#evict()
    return !this.#ended
  }

  #evict(): void {
    // `#started` is set only for streams, whose clients resume.
    this.#end({ code: this.#started ? Code.Unavailable : Code.Cancelled, message: EVICTED }, false)
    this.#notify('disconnected')
  }

  end(status: Status = { code: Code.Ok, message: '' }): void {
    this.#end(status, true)
  }

  pause(paused: boolean): void {
    if (this.#paused === paused || this.#ended) return
    this.#paused = paused
    this.#deliverHeld()
    if (!this.paused) this.#caller.onResume()
  }

  // The caller's side.

  /**
   * Expires the call if its deadline has passed, because the timer may fire late. @returns whether the call has ended
   */
  expireIfDue(): boolean {
    const remainingMs = this.remainingMs()
    if (remainingMs !== undefined && remainingMs <= 0) this.#expire()
    return this.#ended
  }

  startUnary(method: UnaryMethod, request: Uint8Array): void {
    if (this.#ended) return
    this.#countStart()
    this.#observer?.received(request.length)
    this.#guard(() => method.handle(this, request))
  }

  /** Starts a streaming call. Its messages follow through `deliver`. */
  startStream(method: StreamMethod): void {
    if (this.#ended) return
    this.#started = true
    this.#countStart()
    this.#guard(() => method.handle(this))
    this.#deliverHeld()
    if (!this.paused) this.#caller.onResume()
  }

  /** Whether the service is not accepting messages. Messages delivered while it is paused are queued. */
  get paused(): boolean {
    return this.#paused || !this.#started
  }

  /** Passes a stream message to the service, taking ownership of the bytes. */
  deliver(message: Uint8Array): void {
    if (this.#ended) return
    this.#held.push(message)
    this.hold(MESSAGE_BYTES + message.length)
    this.#deliverHeld()
  }

  halfClose(): void {
    this.#halfClosed = true
    this.#deliverHeld()
  }

  /** Resumes a service that `onMessage` had paused. */
  drained(): void {
    if (!this.#ended) this.#guard(() => this.onDrain?.())
  }

  cancel(reason: CancelReason): void {
    if (this.#ended) return
    this.#close(Code.Cancelled)
    this.#notify(reason)
  }

  #notify(reason: CancelReason): void {
    this.#barrier.run(() => this.onCancel?.(reason))
  }

  #countStart(): void {
    this.#observer = this.#metrics?.gatewayCallStarted(this.path)
    this.#startedMs = this.#clock.monotonicMs()
  }

  #deliverHeld(): void {
    while (!this.paused && !this.#ended) {
      const message = this.#held.shift()
      if (message !== undefined) {
        this.hold(-MESSAGE_BYTES - message.length)
        this.#observer?.received(message.length)
        this.#guard(() => this.onMessage?.(message))
      } else {
        if (this.#halfClosed) {
          this.#halfClosed = false
          this.#guard(() => this.onHalfClose?.())
        }
        return
      }
    }
  }

  /** An exception in a service fails only this call. */
  #guard(work: () => void): void {
    try {
      work()
    } catch (error) {
      const status = statusOf(error)
      const wasOpen = !this.#ended
      this.fail(status)
      if (wasOpen && !(status instanceof InternalStatus)) this.#notify('cancelled')
    }
  }

  #expire(): void {
    if (this.#ended) return
    this.#end({ code: Code.DeadlineExceeded, message: 'context deadline exceeded' }, false)
    this.#notify('deadline')
  }

  #end(status: Status, byService: boolean): void {
    const isInternal = status instanceof InternalStatus
    if (isInternal) this.#barrier.report(status.exception)
    if (this.#ended) return
    this.#close(status.code)
    if (isInternal) this.#notify('cancelled')
    // A copy, so that a caller that passes the status on does not report the exception again.
    const ending = isInternal ? { code: status.code, message: status.message } : status
    this.#barrier.run(
      () => this.#caller.onEnd(ending, byService),
      () => this.#caller.onBroken?.(),
    )
  }

  #close(code: number): void {
    this.#observer?.ended(code, this.#clock.monotonicMs() - this.#startedMs)
    this.onEnded?.(code)
    this.hold(-this.#heldBytes)
    this.#ended = true
    this.#timer?.cancel()
    this.#held.length = 0
  }
}

function lengthOf(chunks: readonly Uint8Array[]): number {
  return chunks.reduce((sum, { length }) => sum + length, 0)
}
