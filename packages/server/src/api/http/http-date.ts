import type { Clock } from '@etcd-ts/platform'

/** The value of the `Date` response header, formatted at most once per second. */
export class HttpDate {
  readonly #clock: Clock
  #text = ''
  #line = ''
  #untilMs = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get text(): string {
    this.#refresh()
    return this.#text
  }

  /** The complete HTTP/1.1 header line, including CRLF. */
  get line(): string {
    this.#refresh()
    return this.#line
  }

  #refresh(): void {
    const nowMs = this.#clock.wallMs()
    if (nowMs < this.#untilMs && nowMs >= this.#untilMs - 1000) return
    this.#untilMs = nowMs - (nowMs % 1000) + 1000
    // oxlint-disable-next-line no-restricted-globals -- formats a time that the clock gave
    this.#text = new Date(nowMs).toUTCString()
    this.#line = `Date: ${this.#text}\r\n`
  }
}
