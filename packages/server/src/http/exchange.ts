import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import type { ValueSink } from './json-body.ts'

/** What a call's metadata are taken from. */
export interface CallHead extends Pick<IncomingMessage, 'headers' | 'rawHeaders'> {
  readonly url?: string | undefined
  readonly socket: Pick<Socket, 'remoteAddress'>
}

export type Pairs = readonly (readonly [name: string, value: string])[]

/** The end of an answer. */
export interface Ending {
  /** As HTTP has it; it does not matter any more when the answer has begun. */
  readonly status: number
  readonly body: string
  /** Response metadata of a call that did not fail. */
  readonly metadata?: Pairs
  /** Trailing metadata, if they are the service's. */
  readonly trailers?: Pairs
  /** The connection ends, too: nobody waits for what the client still sends. */
  readonly isLast?: boolean
}

export interface ExchangeLimits {
  /** Of a request as the client sends it; a stream may have any number of them. */
  readonly requestBytesMax: number
  /** A client that for so long takes nothing of what waits for it is cut off. */
  readonly stallTimeoutMs: number
}

/** How one call and its client talk: by an HTTP request, or by a WebSocket. */
export interface Exchange {
  readonly head: CallHead
  /** Set by the owner to learn that `write` may go on. */
  onDrain: (() => void) | undefined
  /** Set by the owner to learn that nobody reads the answer any more, be it because it has ended. */
  onGone: (() => void) | undefined

  /** Reads the text whose first value is the one request of a call; undefined when it is longer than the limit. */
  readOne(onText: (text: string | undefined) => void): void
  /** Reads the requests of a stream. */
  readAll(sink: ValueSink): void
  /** Goes on with `readAll` after a pause. */
  resume(): void

  /** Bytes of the answer that the client has not taken yet. */
  readonly bufferedBytes: number
  /**
   * Sends one of several answers at once.
   *
   * @param json without a line break
   * @returns false to ask for a pause until `onDrain`
   */
  write(json: string, metadata: Pairs): boolean
  /**
   * Sends the next part of a long answer. `write` sends the last part, or `end` if nothing follows.
   *
   * @returns false to ask for a pause until `onDrain`
   */
  writePart(text: string, metadata: Pairs): boolean
  end(ending: Ending): void
}
