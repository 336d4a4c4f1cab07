import type { ServiceMethod } from '@etcd-ts/api'
import { type Account, Code, type Status, UnsentChunks } from '@etcd-ts/grpc'
import { LocalCall, type LocalCallOptions, type LocalCaller } from '../rpc/local-call.ts'
import { CALLER_GONE } from '../rpc/respond.ts'
import type { Barrier, Scheduler, Task } from '@etcd-ts/platform'
import { unpooledCopy } from '@etcd-ts/platform/unpooled'
import type { Exchange } from './exchange.ts'
import { errorEnding, httpStatusOf, streamErrorBody } from './json-status.ts'
import { ChunkedJson, PIECE_BYTES } from './chunked-json.ts'
import { jsonSizeOf } from './json-size.ts'
import { jsonOf } from './message-json.ts'

export interface GatewayCallOptions extends Omit<LocalCallOptions, 'path'> {
  /** Converts large messages to JSON without blocking the event loop. */
  readonly scheduler: Scheduler
}

/** A larger message is converted as its client reads it, because one callback may respond to hundreds of calls. */
const INLINE_BYTES_MAX = 128 * 1024
/** A shorter piece, such as a header, is written with the next. */
const PART_CHARS_MIN = 8 * 1024
const RESULT_OPENING = '{"result":'

/** One call through the JSON gateway: converts the service's responses to JSON and writes them to the client. */
export class GatewayCall implements LocalCaller {
  readonly acceptsAnySize = true
  readonly call: LocalCall
  /** The single request, until the service takes it. Queues refer only to the call, so a cancelled one holds no request. */
  request: Uint8Array | undefined

  readonly #method: ServiceMethod
  readonly #exchange: Exchange
  /** Whether the call has reached its service. From then on, a streaming call reports errors in the stream's format. */
  #started = false
  /** The response of a unary call, or its tail, held until the status is known. */
  #body = '{}'
  readonly #scheduler: Scheduler
  /** Set while a large stream message is being sent. Later messages and the status queue behind it. */
  #sending: Promise<unknown> | undefined
  /** The messages that wait for their conversion. */
  readonly #unsent: UnsentChunks
  /** Wakes `#sendChunks` when it is waiting for the client to read. */
  #resumeSending = (): void => undefined
  #isGone = false
  readonly #barrier: Barrier
  #releases: (() => void)[] = []
  #leaveWriteWindow: (() => void) | undefined
  #ending: AbortController | undefined

  constructor(method: ServiceMethod, exchange: Exchange, options: GatewayCallOptions) {
    this.#method = method
    this.#exchange = exchange
    this.#scheduler = options.scheduler
    this.#barrier = options.barrier
    this.#unsent = new UnsentChunks(exchange.head.memory?.account.budget.responses.unsent)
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
    this.onApplied()
    for (const release of this.#releases.splice(0)) release()
  }

  /** Calls `start` once the connection's window has room for this write, unless the call ends first. */
  whenAdmitted(writes: Account['writes'], start: () => void): void {
    const onTurn = (): void => {
      if (this.request === undefined) return
      const { length } = this.request
      writes.started(length)
      this.#leaveWriteWindow = () => writes.finished(length)
      start()
    }
    if (writes.isOpen) onTurn()
    else writes.wait({ onTurn })
  }

  onApplied(): void {
    this.#leaveWriteWindow?.()
    this.#leaveWriteWindow = undefined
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
    const chunks = [unpooledCopy(bytes)]
    if (this.#method.serverStreaming) this.#queueMessage(chunks)
    else {
      const count = this.#queue(chunks)
      this.#sendLater(async () => (this.#body = (await this.#sendChunks('', count)) ?? ''))
    }
    return false
  }

  /** @returns false if the service should wait until the client has read more */
  #send(message: Uint8Array): boolean {
    const json = jsonOf(this.#method.response, message)
    if (this.#method.serverStreaming)
      return this.#exchange.write(`${RESULT_OPENING}${json}}`, this.call.headers)
    this.#body = json
    return true
  }

  onChunks(chunks: readonly Uint8Array[]): void {
    const count = this.#queue(chunks)
    this.#sendLater(async () => {
      const body = await this.#sendChunks('', count)
      if (body !== undefined)
        this.#exchange.end({ status: 200, body, metadata: this.call.headers, trailers: this.call.trailers })
      this.#done()
    })
  }

  onChunkedMessage(chunks: readonly Uint8Array[], bytes: number): boolean {
    // One piece would be converted next anyway. After each pause, all watchers of a stream that are behind read the history again.
    if (bytes <= PIECE_BYTES && this.#sending === undefined && !this.#exchange.needsDrain)
      return this.#send(Buffer.concat(chunks))
    this.#queueMessage(chunks)
    return false
  }

  #queueMessage(chunks: readonly Uint8Array[]): void {
    const count = this.#queue(chunks)
    this.#sendLater(async () => {
      const rest = await this.#sendChunks(RESULT_OPENING, count)
      if (rest !== undefined) this.#exchange.write(`${rest}}`, this.call.headers)
    })
  }

  /**
   * Queues the chunks of one message, and the announcement of its size.
   *
   * @returns their number. A closure over the chunks themselves would keep those alive that have been sent
   */
  #queue(chunks: readonly Uint8Array[]): number {
    for (const chunk of chunks) this.#unsent.push(chunk)
    if (this.#exchange.announce !== undefined) this.#announceLater(this.#measure(chunks))
    return chunks.length
  }

  #announceLater(measuring: Task<number>): void {
    this.#sendLater(async () => {
      const bytes = await this.#scheduler.run(measuring, { priority: 'request' })
      if (this.#isGone) return
      const { headers } = this.call
      if (this.#method.serverStreaming)
        this.#exchange.announce!(`${RESULT_OPENING}}`.length + bytes, headers, 'write')
      // A shorter response has no parts, and may get a Content-Length.
      else if (bytes >= PART_CHARS_MIN) this.#exchange.announce!(bytes, headers, 'end')
    })
  }

  /** Stops when the client has disconnected, because the budget then no longer counts the chunks. */
  *#measure(chunks: readonly Uint8Array[]): Task<number> {
    const sizing = jsonSizeOf(this.#method.response, chunks)
    for (; !this.#isGone; yield) {
      const step = sizing.next()
      if (step.done === true) return step.value
    }
    return 0
  }

  /** Queues `send` behind all earlier sends. The service is resumed when the queue is empty and the client has read it. */
  #sendLater(send: () => unknown): void {
    const sending: Promise<unknown> = (this.#sending ?? Promise.resolve())
      .then(send)
      .catch((error: unknown) => this.#barrier.fail(error, () => this.onBroken()))
      .finally(() => {
        if (this.#sending !== sending) return
        this.#sending = undefined
        this.#unsent.clear()
        if (!this.#exchange.needsDrain) this.call.drained()
      })
    this.#sending = sending
  }

  /**
   * Converts and sends the next `count` chunks piece by piece, as the client reads, yielding to other work in between.
   *
   * @param opening text that precedes the message
   * @returns the unsent tail of the message; undefined if the client has disconnected
   */
  async #sendChunks(opening: string, count: number): Promise<string | undefined> {
    const json = new ChunkedJson(this.#method.response)
    const texts = this.#convert(json, count)
    for (;;) {
      const text = await this.#scheduler.run(
        inOneStep(() => (this.#isGone ? undefined : texts.next().value)),
        { priority: 'request' },
      )
      if (this.#isGone) return undefined
      if (text === undefined) return opening + json.end()
      opening += text
      if (opening.length < PART_CHARS_MIN) continue
      const isTaken = this.#exchange.writePart(opening, this.call.headers)
      if (!isTaken) await new Promise<void>((resolve) => (this.#resumeSending = resolve))
      opening = ''
    }
  }

  *#convert(json: ChunkedJson, count: number): Generator<string, undefined> {
    for (let i = 0; i < count; i++) {
      yield* json.add(this.#unsent.first!)
      this.#unsent.dropFirst()
    }
  }

  bufferedBytes(): number {
    return this.#exchange.bufferedBytes
  }

  onEnd(status: Status, byService: boolean): void {
    if (this.#sending === undefined) this.#end(status, byService)
    else this.#sendLater(() => this.#end(status, byService))
  }

  #end(status: Status, byService: boolean): void {
    if (this.#isGone) return this.#done()
    const { headers, trailers } = this.call
    const { code } = status
    if (this.#method.serverStreaming && this.#started) {
      const body = code === Code.Ok ? '' : streamErrorBody(status)
      this.#exchange.end({ status: httpStatusOf(code), body, isStream: true })
    } else if (code !== Code.Ok) {
      this.#exchange.end({ ...errorEnding(status), ...(byService && { trailers }) })
    } else {
      this.#exchange.end({ status: 200, body: this.#body, metadata: headers, trailers })
    }
    this.#body = ''
    this.#done()
  }

  onBroken(): void {
    this.#isGone = true
    this.#exchange.abort()
    this.#done()
  }

  onResume(): void {
    this.#exchange.resume()
  }
}

// oxlint-disable-next-line require-yield -- a single step: the client may have to read before the next one
function* inOneStep<Result>(work: () => Result): Task<Result> {
  return work()
}
