import { EventEmitter } from 'node:events'
import { STATUS_CODES } from 'node:http'
import { SIZED_BODY_BYTES_MAX } from './chunks.ts'
import type { HttpResponse } from './messages.ts'
import type { ConnectionOutput } from './plain-output.ts'

/** The response to a plain request. A body passed to `end` is written together with the head. */
export class PlainResponse extends EventEmitter implements HttpResponse {
  statusCode = 200
  headersSent = false
  chunkedEncoding = false
  /** Whether `cancelOnHalfClose` has been called. */
  needsInput = false
  readonly #output: ConnectionOutput
  readonly #hasBody: boolean
  readonly #onEnd: () => void
  readonly #fields = new Map<string, string | number>()

  /** @param isHead whether the request method is HEAD, which suppresses the body */
  constructor(output: ConnectionOutput, isHead: boolean, onEnd: () => void) {
    super()
    this.#output = output
    this.#hasBody = !isHead
    this.#onEnd = onEnd
  }

  get destroyed(): boolean {
    return this.#output.socket.destroyed
  }

  get writableNeedDrain(): boolean {
    return this.#output.socket.writableNeedDrain
  }

  setHeader(name: string, value: string | number): void {
    this.#fields.set(name, value)
  }

  flushHeaders(): void {
    if (this.headersSent) return
    const head = this.#head()
    this.#output.write(head, head.length)
  }

  write(chunk: string): boolean {
    const head = this.headersSent ? '' : this.#head()
    if (!this.#hasBody) return head === '' || this.#output.write(head, head.length)
    const bytes = Buffer.byteLength(chunk)
    if (!this.chunkedEncoding) return this.#output.write(chunk, bytes)
    const size = bytes.toString(16)
    return this.#output.write(`${head}${size}\r\n${chunk}\r\n`, head.length + size.length + bytes + 4)
  }

  end(body = ''): void {
    const bytes = this.headersSent ? Infinity : Buffer.byteLength(body)
    if (bytes <= SIZED_BODY_BYTES_MAX) {
      if (this.statusCode !== 204) this.#fields.set('Content-Length', bytes)
      const head = this.#head()
      if (this.#hasBody) this.#output.write(head + body, head.length + bytes)
      else this.#output.write(head, head.length)
    } else {
      if (body !== '') this.write(body)
      if (this.chunkedEncoding) this.#output.write('0\r\n\r\n', 5)
    }
    this.#onEnd()
  }

  cancelOnHalfClose(): void {
    this.needsInput = true
    if (this.#output.socket.readableEnded) this.destroy()
  }

  destroy(): void {
    this.#output.socket.destroy()
  }

  #head(): string {
    this.headersSent = true
    let text = `HTTP/1.1 ${this.statusCode} ${STATUS_CODES[this.statusCode] ?? ''}\r\n`
    for (const [name, value] of this.#fields) text += `${name}: ${value}\r\n`
    text += this.#output.dateField()
    if (this.statusCode === 204 || !this.#hasBody || this.#fields.has('Content-Length')) return `${text}\r\n`
    this.chunkedEncoding = true
    return `${text}Transfer-Encoding: chunked\r\n\r\n`
  }
}
