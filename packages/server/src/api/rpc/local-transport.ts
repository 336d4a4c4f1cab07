/** A client transport that calls a member's services directly, without a socket. */
import {
  type CallContext,
  type CallOptions,
  Code,
  GrpcError,
  MetadataList,
  type Method,
  type ServiceTable,
  type Status,
  type StreamListener,
  type StreamMethod,
  type Transport,
  type TransportStream,
} from '@etcd-ts/grpc'
import { LocalCall, type LocalCallOptions, type LocalCaller } from './local-call.ts'

/** The identity of a client on whose behalf calls are made. */
type Caller = Pick<CallContext, 'metadata' | 'socket'>

export type LocalParts = Pick<LocalCallOptions, 'clock' | 'barrier'>

export class LocalTransport implements Transport {
  readonly #services: () => ServiceTable
  readonly #parts: LocalParts
  readonly #caller: Caller | undefined
  readonly #open = new Set<CancellableCall>()
  #isClosed = false

  /**
   * @param services looked up for each call, because services themselves use this transport
   * @param caller if set, its metadata replaces that of every call
   */
  constructor(services: () => ServiceTable, parts: LocalParts, caller?: Caller) {
    this.#services = services
    this.#parts = parts
    this.#caller = caller
  }

  unary(path: string, request: Uint8Array, options: CallOptions = {}): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const method = this.#method(path, 'unary')
      let response = new Uint8Array()
      const sink: Sink = {
        onMessage: (bytes) => {
          response = new Uint8Array(bytes)
          return true
        },
        bufferedBytes: () => 0,
        onResume: () => undefined,
        onEnd: (error) => (error === undefined ? resolve(response) : reject(error)),
      }
      new CancellableCall(path, this.#callOptions(options), sink).call.startUnary(method, request)
    })
  }

  async stream(path: string, listener: StreamListener, options: CallOptions = {}): Promise<TransportStream> {
    const method = this.#method(path, 'stream')
    const stream = new LocalStream(path, this.#callOptions(options), listener)
    stream.start(method)
    return stream
  }

  /** Cancels the open calls, and rejects new ones. */
  close(): void {
    this.#isClosed = true
    for (const call of this.#open) call.cancel()
  }

  #callOptions({ metadata = MetadataList.empty, deadlineMs, signal }: CallOptions): LocalOptions {
    return {
      metadata: this.#caller?.metadata ?? metadata,
      socket: this.#caller?.socket,
      timeoutMs: deadlineMs,
      signal,
      clock: this.#parts.clock,
      barrier: this.#parts.barrier,
      open: this.#open,
    }
  }

  #method<Kind extends Method['kind']>(path: string, kind: Kind): Extract<Method, { kind: Kind }> {
    if (this.#isClosed) throw new GrpcError(Code.Cancelled, 'the transport is closed')
    const method = this.#services().get(path)
    if (method?.kind !== kind) throw new GrpcError(Code.Unimplemented, `unknown ${kind} method ${path}`)
    return method as Extract<Method, { kind: Kind }>
  }
}

interface LocalOptions extends Caller, LocalParts {
  readonly timeoutMs: number | undefined
  readonly signal: AbortSignal | undefined
  /** Contains the call while it is open. */
  readonly open: Set<CancellableCall>
}

interface Sink extends Omit<LocalCaller, 'onEnd'> {
  /** Called exactly once, last. @param isCancelled whether the caller, rather than the service, ended the call */
  onEnd(error: GrpcError | undefined, isCancelled: boolean): void
}

class CancellableCall {
  readonly call: LocalCall
  readonly #sink: Sink
  readonly #signal: AbortSignal | undefined
  readonly #open: Set<CancellableCall>

  constructor(path: string, { signal, open, ...options }: LocalOptions, sink: Sink) {
    this.#sink = sink
    this.#signal = signal
    this.#open = open
    open.add(this)
    this.call = new LocalCall(
      {
        onMessage: (bytes) => sink.onMessage(bytes),
        bufferedBytes: () => sink.bufferedBytes(),
        onResume: () => sink.onResume(),
        onEnd: (status) => this.#end(status, false),
      },
      { ...options, path },
    )
    if (signal?.aborted === true) this.cancel()
    else signal?.addEventListener('abort', this.cancel)
  }

  readonly cancel = (): void => {
    if (this.call.ended) return
    this.call.cancel('cancelled')
    this.#end({ code: Code.Cancelled, message: 'context canceled' }, true)
  }

  #end({ code, message }: Status, isCancelled: boolean): void {
    this.#open.delete(this)
    this.#signal?.removeEventListener('abort', this.cancel)
    this.#sink.onEnd(code === Code.Ok ? undefined : new GrpcError(code, message), isCancelled)
  }
}

/** A stream with backpressure: while its reader is paused, messages are buffered and the service is asked to stop. */
class LocalStream implements TransportStream, Sink {
  readonly #call: CancellableCall
  readonly #listener: StreamListener
  #paused = false
  #waiting: Uint8Array[] = []
  /** The final status, which is delivered after the buffered messages. */
  #end: { readonly error: GrpcError | undefined } | undefined

  constructor(path: string, options: LocalOptions, listener: StreamListener) {
    this.#listener = listener
    this.#call = new CancellableCall(path, options, this)
  }

  start(method: StreamMethod): void {
    this.#call.call.startStream(method)
  }

  write(message: Uint8Array): boolean {
    const { call } = this.#call
    call.deliver(new Uint8Array(message))
    return !call.paused
  }

  halfClose(): void {
    this.#call.call.halfClose()
  }

  cancel(): void {
    this.#call.cancel()
  }

  pause(paused: boolean): void {
    if (paused === this.#paused) return
    this.#paused = paused
    if (paused) return
    while (!this.#paused && this.#waiting.length > 0) this.#listener.onMessage(this.#waiting.shift()!)
    if (this.#paused) return
    const end = this.#end
    this.#end = undefined
    if (end === undefined) this.#call.call.drained()
    else this.#listener.onEnd(end.error)
  }

  // ---- the service's side

  onMessage(message: Uint8Array): boolean {
    if (!this.#paused) this.#listener.onMessage(message)
    else this.#waiting.push(new Uint8Array(message))
    return !this.#paused
  }

  bufferedBytes(): number {
    return this.#waiting.reduce((sum, { length }) => sum + length, 0)
  }

  onResume(): void {
    this.#listener.onDrain()
  }

  onEnd(error: GrpcError | undefined, isCancelled: boolean): void {
    if (isCancelled) this.#waiting = []
    if (this.#paused && !isCancelled) this.#end = { error }
    else this.#listener.onEnd(error)
  }
}
