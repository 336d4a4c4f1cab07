import type { Socket } from 'node:net'
import type { Clock } from '@etcd-ts/platform'
import { HttpDate } from './http-date.ts'

/** A connection's buffer is flushed early when it reaches this size. */
const KEPT_CHARS_MAX = 64 * 1024

/**
 * Batches the responses of one event-loop iteration and flushes them together at its end. Local clients are then
 * still running when the next response is written, instead of being woken for each one.
 */
export class PlainOutput {
  readonly #clock: Clock
  readonly #date: HttpDate
  #waiting: ConnectionOutput[] = []

  constructor(clock: Clock) {
    this.#clock = clock
    this.#date = new HttpDate(clock)
  }

  readonly #flush = (): void => {
    const waiting = this.#waiting
    this.#waiting = []
    for (const output of waiting) output.flush()
  }

  /** Flushes `output` at the end of this event-loop iteration. */
  schedule(output: ConnectionOutput): void {
    if (this.#waiting.push(output) === 1) this.#clock.soon(this.#flush)
  }

  dateField(): string {
    return this.#date.line
  }
}

export class ConnectionOutput {
  readonly socket: Socket
  readonly #all: PlainOutput
  #text = ''
  #bytes = 0

  constructor(socket: Socket, all: PlainOutput) {
    this.socket = socket
    this.#all = all
  }

  dateField(): string {
    return this.#all.dateField()
  }

  /** @param bytes UTF-8 length of `text` @returns false if the caller should wait for the socket to drain */
  write(text: string, bytes: number): boolean {
    if (text === '') return true
    if (this.#text === '') this.#all.schedule(this)
    this.#text += text
    this.#bytes += bytes
    return this.#text.length < KEPT_CHARS_MAX ? !this.socket.writableNeedDrain : this.flush()
  }

  flush(): boolean {
    const text = this.#text
    if (text === '') return true
    const isAscii = this.#bytes === text.length
    this.#text = ''
    this.#bytes = 0
    // Most responses are ASCII, which is cheaper to encode as Latin-1.
    return this.socket.write(text, isAscii ? 'latin1' : 'utf8')
  }
}
