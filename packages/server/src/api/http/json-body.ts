import { JsonSplitter } from './json-splitter.ts'
import type { StreamedRequest } from './messages.ts'

export interface BodyLimits {
  /** Maximum size of one request in JSON. A stream may carry any number of requests. */
  readonly requestBytesMax: number
}

export interface ValueSink {
  /** While true, no values are delivered. Call `BodyValues.resume` when it becomes false. */
  readonly paused: boolean
  /** Once true, the rest of the body is discarded. */
  readonly ended: boolean
  /** Receives the text of one value, which may be malformed. */
  onValue(text: string): void
  onEnd(): void
  /** Called for a value that exceeds the limit. Reading then stops. */
  onTooLarge(): void
}

/** Reads a body that is a sequence of JSON values, and applies the sink's backpressure to the request. */
export class BodyValues {
  readonly #request: StreamedRequest
  readonly #sink: ValueSink
  readonly #limits: BodyLimits
  readonly #splitter = new JsonSplitter()
  readonly #utf8 = new TextDecoder('utf-8', { ignoreBOM: true })
  #bodyEnded = false
  #stopped = false

  constructor(request: StreamedRequest, limits: BodyLimits, sink: ValueSink) {
    this.#request = request
    this.#limits = limits
    this.#sink = sink
    request.on('data', (chunk: Buffer) => {
      if (this.#stopped) return
      this.#splitter.push(this.#utf8.decode(chunk, { stream: true }))
      this.#pump()
    })
    request.on('end', () => {
      this.#bodyEnded = true
      this.#pump()
    })
  }

  resume(): void {
    this.#request.resume()
    this.#pump()
  }

  #pump(): void {
    while (!this.#stopped) {
      if (this.#sink.ended) {
        this.#stopped = true
      } else if (this.#sink.paused) {
        this.#request.pause()
        return
      } else {
        const text = this.#splitter.next() ?? (this.#bodyEnded ? this.#splitter.rest() : undefined)
        if (text !== undefined) this.#take(text)
        else if (this.#bodyEnded) {
          this.#stopped = true
          this.#sink.onEnd()
        } else {
          if (this.#splitter.pendingLength === 0) this.#request.memory?.consumed()
          else if (this.#splitter.pendingLength > this.#limits.requestBytesMax) this.#fail()
          return
        }
      }
    }
  }

  #take(text: string): void {
    this.#request.memory?.consumed()
    this.#sink.onValue(text)
  }

  #fail(): void {
    this.#stopped = true
    this.#request.resume()
    this.#sink.onTooLarge()
  }
}
