import type { Socket } from 'node:net'
import type { Clock } from '@etcd-ts/platform'
import { HttpDate } from './http-date.ts'

/** Text of one connection that is not kept for the end of the turn any more. */
const KEPT_CHARS_MAX = 64 * 1024

/**
 * Writes what a turn of the event loop answered at its end, connection by connection: clients on this machine are then at work
 * while the next answers are written, where each would have had to be woken for its own.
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

  /** Has `output` flushed at the end of this turn. */
  schedule(output: ConnectionOutput): void {
    if (this.#waiting.push(output) === 1) this.#clock.soon(this.#flush)
  }

  dateField(): string {
    return this.#date.line
  }
}

/** What goes out on one connection. */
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

  /**
   * @param bytes how long the text is in UTF-8; whoever writes it has counted already
   * @returns false to ask for a pause until the socket has drained
   */
  write(text: string, bytes: number): boolean {
    if (text === '') return true
    if (this.#text === '') this.#all.schedule(this)
    this.#text += text
    this.#bytes += bytes
    return this.#text.length < KEPT_CHARS_MAX ? !this.socket.writableNeedDrain : this.flush()
  }

  /** Hands over everything to the socket. */
  flush(): boolean {
    const text = this.#text
    if (text === '') return true
    const isAscii = this.#bytes === text.length
    this.#text = ''
    this.#bytes = 0
    // Most of it is ASCII, whose writing as Latin-1 is the cheaper one.
    return this.socket.write(text, isAscii ? 'latin1' : 'utf8')
  }
}
