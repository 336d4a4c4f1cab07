import { type ServiceMethod, formatJson } from '@etcd-ts/api'
import { type Account, Code, type Status } from '@etcd-ts/grpc'
import { LocalCall, type LocalCallOptions, type LocalCaller } from '../rpc/local-call.ts'
import { CALLER_GONE } from '../rpc/respond.ts'
import type { Barrier, Scheduler, Task } from '@etcd-ts/platform'
import type { Exchange } from './exchange.ts'
import { errorEnding, httpStatusOf, streamErrorBody } from './json-status.ts'
import { ChunkedJson } from './chunked-json.ts'

export interface GatewayCallOptions extends Omit<LocalCallOptions, 'path'> {
  /** Converts large messages to JSON without blocking the event loop. */
  readonly scheduler: Scheduler
}

/** A larger message is converted in a slice of the scheduler, because one callback may respond to hundreds of calls. */
const INLINE_BYTES_MAX = 128 * 1024

/** One call through the JSON gateway: converts the service's responses to JSON and writes them to the client. */
export class GatewayCall implements LocalCaller {
  readonly call: LocalCall
  /** The single request, until the service takes it. Queues refer only to the call, so a cancelled one holds no request. */
  request: Uint8Array | undefined

  readonly #method: ServiceMethod
  readonly #exchange: Exchange
  /** Whether the call has reached its service. From then on, a streaming call reports errors in the stream's format. */
  #started = false
  /** The response of a unary call, held until the status is known. */
  #body = '{}'
  readonly #scheduler: Scheduler
  /** Set while a large stream message is being sent. Later messages and the status queue behind it. */
  #sending: Promise<unknown> | undefined
  /** Wakes `#sendChunks` when it is waiting for the client to read. */
  #resumeSending = (): void => undefined
  #isGone = false
  readonly #barrier: Barrier
  #releases: (() => void)[] = []
  #ending: AbortController | undefined

  constructor(method: ServiceMethod, exchange: Exchange, options: GatewayCallOptions) {
    this.#method = method
    this.#exchange = exchange
    this.#scheduler = options.scheduler
    this.#barrier = options.barrier
    this.call = new LocalCall(this, { ...options, path: method.path })
    exchange.onDrain = () => {
      this.#resumeSending()
      if (this.#sending === undefined) this.call.drained()
    }
    exchange.onGone = () => {
      this.#isGone = true
      this.#resumeSending()
      if (this.call.ended) return
      this.call.cancel('disconnected')
      this.#done()
    }
  }

  /** Calls `release` once, when the call ends for any reason. */
  whenDone(release: () => void): void {
    this.#releases.push(release)
  }

  /** Aborts when the call ends, which it must not have yet. */
  get signal(): AbortSignal {
    return (this.#ending ??= new AbortController()).signal
  }

  #done(): void {
    this.#ending?.abort(CALLER_GONE)
    this.request = undefined
    for (const release of this.#releases.splice(0)) release()
  }

  /** Calls `start` once the connection's window has room for this write, unless the call ends first. */
  whenAdmitted(writes: Account['writes'], start: () => void): void {
    const onTurn = (): void => {
      if (this.request === undefined) return
      const { length } = this.request
      writes.started(length)
      this.whenDone(() => writes.finished(length))
      start()
    }
    if (writes.isOpen) onTurn()
    else writes.wait({ onTurn })
  }

  begin(): void {
    this.#started = true
  }

  /** Fails a call that has not reached its service. @param isLast whether to close the connection too */
  reject(status: Status, isLast = false): void {
    if (this.call.ended) return
    this.call.cancel('cancelled')
    this.#exchange.end({ ...errorEnding(status), isLast })
    this.#done()
  }

  onMessage(bytes: Uint8Array): boolean {
    if (bytes.length <= INLINE_BYTES_MAX && this.#sending === undefined) return this.#send(bytes)
    const kept = Buffer.from(bytes)
    const send = (): unknown => this.#isGone || this.#send(kept)
    this.#sendLater(() => this.#scheduler.run(inOneStep(send), { priority: 'request' }), kept.length)
    return false
  }

  /** @returns false if the service should wait until the client has read more */
  #send(message: Uint8Array): boolean {
    const json = formatJson(this.#method.response.toJson(this.#method.response.decode(message)))
    if (this.#method.serverStreaming) return this.#exchange.write(`{"result":${json}}`, this.call.headers)
    this.#body = json
    return true
  }

  async onChunks(chunks: readonly Uint8Array[]): Promise<void> {
    const isReserved = this.#exchange.head.memory?.account.budget.responses.hasReservation(this.call) === true
    const release = this.#charge(isReserved ? 0 : lengthOf(chunks))
    try {
      const body = await this.#sendChunks('', chunks)
      if (body !== undefined) this.#exchange.end({ status: 200, body, trailers: this.call.trailers })
    } catch (error) {
      this.#barrier.fail(error, () => this.onBroken())
    } finally {
      release()
      this.#done()
    }
  }

  onChunkedMessage(chunks: readonly Uint8Array[]): void {
    this.#sendLater(async () => {
      const rest = await this.#sendChunks('{"result":', chunks)
      if (rest !== undefined) this.#exchange.write(`${rest}}`, this.call.headers)
    }, lengthOf(chunks))
  }

  /** Charges a message that waits for its conversion. @returns a function that releases the charge */
  #charge(bytes: number): () => void {
    const { memory } = this.#exchange.head
    const isOversized = memory?.account.isOversized(bytes) === true
    const charge = (by: number): void => (isOversized ? memory.account.chargeResponses(by) : memory?.hold(by))
    charge(bytes)
    return () => charge(-bytes)
  }

  /**
   * Queues `send` behind all earlier sends. The service is resumed when the queue is empty and the client has read it.
   *
   * @param heldBytes the memory that `send` holds until it is done
   */
  #sendLater(send: () => unknown, heldBytes = 0): void {
    const release = this.#charge(heldBytes)
    const sending: Promise<unknown> = (this.#sending ?? Promise.resolve())
      .then(send)
      .catch((error: unknown) => this.#barrier.fail(error, () => this.onBroken()))
      .finally(() => {
        release()
        if (this.#sending !== sending) return
        this.#sending = undefined
        if (!this.#exchange.needsDrain) this.call.drained()
      })
    this.#sending = sending
  }

  /**
   * Converts and sends the chunks one at a time, under the client's backpressure, yielding to other work in between.
   *
   * @param opening text that precedes the message
   * @returns the unsent tail of the message; undefined if the client has disconnected
   */
  async #sendChunks(opening: string, chunks: readonly Uint8Array[]): Promise<string | undefined> {
    const json = new ChunkedJson(this.#method.response)
    for (const chunk of chunks) {
      const text = await this.#scheduler.run(
        inOneStep(() => (this.#isGone ? '' : json.add(chunk))),
        { priority: 'request' },
      )
      if (this.#isGone) return undefined
      const isTaken = this.#exchange.writePart(opening + text, this.call.headers)
      if (!isTaken) await new Promise<void>((resolve) => (this.#resumeSending = resolve))
      opening = ''
    }
    return this.#isGone ? undefined : opening + json.end()
  }

  bufferedBytes(): number {
    return this.#exchange.bufferedBytes
  }

  onEnd(status: Status, byService: boolean): void {
    if (this.#sending === undefined) this.#end(status, byService)
    else this.#sendLater(() => this.#end(status, byService))
  }

  #end(status: Status, byService: boolean): void {
    const { headers, trailers } = this.call
    const { code } = status
    if (this.#method.serverStreaming && this.#started) {
      const body = code === Code.Ok ? '' : streamErrorBody(status)
      this.#exchange.end({ status: httpStatusOf(code), body })
    } else if (code !== Code.Ok) {
      this.#exchange.end({ ...errorEnding(status), ...(byService && { trailers }) })
    } else {
      this.#exchange.end({ status: 200, body: this.#body, metadata: headers, trailers })
    }
    this.#body = ''
    this.#done()
  }

  onBroken(): void {
    this.#exchange.abort()
    this.#done()
  }

  onResume(): void {
    this.#exchange.resume()
  }
}

function lengthOf(chunks: readonly Uint8Array[]): number {
  return chunks.reduce((sum, { length }) => sum + length, 0)
}

// oxlint-disable-next-line require-yield -- a single step: the client may have to read before the next one
function* inOneStep<Result>(work: () => Result): Task<Result> {
  return work()
}
