import type { Socket } from 'node:net'
import {
  type ResponseReader,
  Code,
  type CancelReason,
  type Metadata,
  type Status,
  type StreamCall,
  type StreamMethod,
  type UnaryCall,
  type UnaryMethod,
} from '@etcd-ts/grpc'
import type { Clock, Timer } from '@etcd-ts/platform'
import type { CallObserver, GrpcMetrics } from '../metrics/index.ts'

/** A timer cannot wait longer; a deadline beyond that is none. */
const TIMER_MS_MAX = 2 ** 31 - 1

/** Who made a call: where its answer goes. */
export interface LocalCaller {
  /**
   * One message of the answer; a view that is valid until the function returns.
   *
   * @returns false to ask the service to stop until `LocalCall.drained`
   */
  onMessage(message: Uint8Array): boolean
  /**
   * The whole answer of a unary call, in place of `onMessage` and `onEnd`, if it is large. Without this function it comes as one
   * message.
   *
   * @param pieces are cut between fields of the answer, or of messages in it
   * @returns a promise that resolves when the caller has taken them, or has gone
   */
  onPieces?(pieces: readonly Uint8Array[]): Promise<void>
  /**
   * One large message of a stream, in place of `onMessage`. The service stops until `LocalCall.drained`. Without this function the
   * pieces are joined.
   */
  onMessageInPieces?(pieces: readonly Uint8Array[]): void
  /** Bytes of the answer that are still on their way. */
  bufferedBytes(): number
  /**
   * Nothing follows; not called after `cancel`.
   *
   * @param byService false when the deadline has passed
   */
  onEnd(status: Status, byService: boolean): void
  /** The service takes messages again, or for the first time. */
  onResume(): void
}

export interface LocalCallOptions {
  /** `/package.Service/Method`. */
  readonly path: string
  readonly metadata: Metadata
  /** The connection of the client whom the call is made for, if it has one. */
  readonly socket?: Socket | undefined
  /** Milliseconds that the call may take; undefined for any time. */
  readonly timeoutMs: number | undefined
  readonly clock: Clock
  /** Counts the call. Those that a member makes for itself have none. */
  readonly metrics?: GrpcMetrics | undefined
}

/** A call of a service by a caller in the same process: what the service sees, and the caller's side of it. */
export class LocalCall implements UnaryCall, StreamCall, ResponseReader {
  readonly path: string
  readonly metadata: Metadata
  readonly socket: Socket | undefined
  /** Response metadata, in the order set. */
  readonly headers: (readonly [name: string, value: string])[] = []
  /** Trailing metadata, in the order set. */
  readonly trailers: (readonly [name: string, value: string])[] = []

  onCancel: ((reason: CancelReason) => void) | undefined
  onMessage: ((message: Uint8Array) => void) | undefined
  onHalfClose: (() => void) | undefined
  onDrain: (() => void) | undefined

  readonly #caller: LocalCaller
  readonly #clock: Clock
  readonly #deadlineMs: number | undefined
  readonly #timer: Timer | undefined
  readonly #held: Uint8Array[] = []
  readonly #metrics: GrpcMetrics | undefined
  /** Set once the service has the call. */
  #observer: CallObserver | undefined
  #startedMs = 0
  #started = false
  #halfClosed = false
  #paused = false
  #ended = false

  constructor(caller: LocalCaller, { path, metadata, socket, timeoutMs, clock, metrics }: LocalCallOptions) {
    this.path = path
    this.metadata = metadata
    this.socket = socket
    this.#caller = caller
    this.#clock = clock
    this.#metrics = metrics
    if (timeoutMs === undefined || timeoutMs > TIMER_MS_MAX) return
    this.#deadlineMs = clock.monotonicMs() + timeoutMs
    this.#timer = clock.setTimer(timeoutMs, () => this.#expire())
  }

  // What the service sees.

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

  get waitingBytes(): number {
    return this.bufferedBytes
  }

  get isReading(): boolean {
    return this.bufferedBytes === 0
  }

  remainingMs(): number | undefined {
    return this.#deadlineMs === undefined ? undefined : this.#deadlineMs - this.#clock.monotonicMs()
  }

  setHeader(name: string, value: string): void {
    this.headers.push([name, value])
  }

  setTrailer(name: string, value: string): void {
    this.trailers.push([name, value])
  }

  respond(bytes: Uint8Array, start = 0, end = bytes.length): void {
    if (this.#ended) return
    this.write(bytes, start, end)
    this.#end({ code: Code.Ok, message: '' }, true)
  }

  async respondChunks(pieces: readonly Uint8Array[]): Promise<void> {
    if (this.#caller.onPieces === undefined) this.respond(Buffer.concat(pieces))
    else if (!this.#ended) {
      this.#observer?.sent(lengthOf(pieces))
      this.#close(Code.Ok)
      await this.#caller.onPieces(pieces)
    }
  }

  fail(status: Status): void {
    this.#end(status, true)
  }

  write(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
    if (this.#ended) return true
    this.#observer?.sent(end - start)
    return this.#caller.onMessage(bytes.subarray(start, end))
  }

  writeChunks(pieces: readonly Uint8Array[]): boolean {
    if (this.#ended) return true
    if (this.#caller.onMessageInPieces === undefined) return this.write(Buffer.concat(pieces))
    this.#observer?.sent(lengthOf(pieces))
    this.#caller.onMessageInPieces(pieces)
    return false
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

  /** Ends the call if its deadline has passed, which a timer may be late to see. @returns whether it has ended */
  expireIfDue(): boolean {
    const remainingMs = this.remainingMs()
    if (remainingMs !== undefined && remainingMs <= 0) this.#expire()
    return this.#ended
  }

  /** Hands a unary call and its request to the method. */
  startUnary(method: UnaryMethod, request: Uint8Array): void {
    if (this.#ended) return
    this.#countStart()
    this.#observer?.received(request.length)
    this.#guard(() => method.handle(this, request))
  }

  /** Hands a streaming call to the method; its messages follow. */
  startStream(method: StreamMethod): void {
    if (this.#ended) return
    this.#started = true
    this.#countStart()
    this.#guard(() => method.handle(this))
    this.#deliverHeld()
    if (!this.paused) this.#caller.onResume()
  }

  /** Whether the service takes no messages now; what is delivered all the same is held back. */
  get paused(): boolean {
    return this.#paused || !this.#started
  }

  /** Gives the service a message of a streaming call. The bytes are the call's from now on. */
  deliver(message: Uint8Array): void {
    this.#held.push(message)
    this.#deliverHeld()
  }

  /** Tells the service that no message follows. */
  halfClose(): void {
    this.#halfClosed = true
    this.#deliverHeld()
  }

  /** Tells the service that it may write again. */
  drained(): void {
    if (!this.#ended) this.onDrain?.()
  }

  /** Ends the call because its caller is gone. */
  cancel(reason: CancelReason): void {
    if (this.#ended) return
    this.#close(Code.Cancelled)
    this.onCancel?.(reason)
  }

  #countStart(): void {
    this.#observer = this.#metrics?.gatewayCallStarted(this.path)
    this.#startedMs = this.#clock.monotonicMs()
  }

  #deliverHeld(): void {
    while (!this.paused && !this.#ended) {
      const message = this.#held.shift()
      if (message !== undefined) {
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

  /** What a service throws is the end of this call and of nothing else. */
  #guard(work: () => void): void {
    try {
      work()
    } catch (error) {
      this.fail({ code: Code.Unknown, message: error instanceof Error ? error.message : String(error) })
    }
  }

  #expire(): void {
    if (this.#ended) return
    this.#end({ code: Code.DeadlineExceeded, message: 'context deadline exceeded' }, false)
    this.onCancel?.('deadline')
  }

  #end(status: Status, byService: boolean): void {
    if (this.#ended) return
    this.#close(status.code)
    this.#caller.onEnd(status, byService)
  }

  #close(code: number): void {
    this.#observer?.ended(code, this.#clock.monotonicMs() - this.#startedMs)
    this.#ended = true
    this.#timer?.cancel()
    this.#held.length = 0
  }
}

function lengthOf(pieces: readonly Uint8Array[]): number {
  return pieces.reduce((sum, { length }) => sum + length, 0)
}
