import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import type { RequestMemory } from '@etcd-ts/grpc'
import type { BodyLimits, ValueSink } from './json-body.ts'

/** The parts of a request from which gRPC metadata is derived. */
export interface CallHead extends Pick<IncomingMessage, 'headers' | 'rawHeaders'> {
  readonly url?: string | undefined
  readonly socket: Pick<Socket, 'remoteAddress'>
  readonly memory?: RequestMemory | undefined
}

export type Pairs = readonly (readonly [name: string, value: string])[]

/** The final part of a response. */
export interface Ending {
  /** The HTTP status. Ignored if the headers have been sent. */
  readonly status: number
  readonly body: string
  /** Response metadata; present only if the call succeeded. */
  readonly metadata?: Pairs
  /** Trailing metadata; present only if the service ended the call. */
  readonly trailers?: Pairs
  /** For `Www-Authenticate`, in which etcd repeats the message of an authentication error. */
  readonly challenge?: string
  /** Whether this ends a stream: the body is a line, and has no Content-Length even without a message before it. */
  readonly isStream?: boolean
  /** Closes the connection too, instead of reading the rest of the request. */
  readonly isLast?: boolean
}

export interface ExchangeLimits extends BodyLimits {
  /** A client that reads none of its pending output for this long is disconnected. */
  readonly stallTimeoutMs: number
}

/** The transport of one gateway call: an HTTP request or a WebSocket. */
export interface Exchange {
  readonly head: CallHead
  /** Called when a paused writer may continue. */
  onDrain: (() => void) | undefined
  /** Called when the response can no longer be written: the client has disconnected or the response is complete. */
  onGone: (() => void) | undefined

  /** Reads the body of a call that has a single request. `onText` receives undefined if the body exceeds the limit. */
  readOne(onText: (text: string | undefined) => void): void
  readAll(sink: ValueSink): void
  /** Resumes `readAll` after the sink has paused. */
  resume(): void

  /** Response bytes that the client has not read yet. */
  readonly bufferedBytes: number
  /** Whether a write has returned false, and `onDrain` has not followed yet. */
  readonly needsDrain: boolean
  /** Sends one response of a stream, without line breaks. @returns false if the caller should wait for `onDrain` */
  write(json: string, metadata: Pairs): boolean
  /**
   * Must precede the parts of a response. Undefined if the client cannot see where a part ends.
   *
   * @param bytes the size of the whole JSON in UTF-8
   * @param lastPart the method that will send the last part
   */
  readonly announce?: ((bytes: number, metadata: Pairs, lastPart: 'write' | 'end') => void) | undefined
  /** Like `write`, for a part of a large response. The last part goes through `write` or `end`. */
  writePart(text: string, metadata: Pairs): boolean
  end(ending: Ending): void
  /** Ends the exchange after an unexpected exception. `onGone` follows. */
  abort(): void
}
