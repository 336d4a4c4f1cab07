/**
 * Parses one HTTP/1.1 response (RFC 9112) without copying its body. `node:http` would allocate two buffers for every
 * message of a stream, and pass it through two Node streams.
 */
import { ProtocolError } from './message-check.ts'

/** Bounds the head, and the line before each chunk. */
const TEXT_BYTES_MAX = 16 * 1024
const SIZE_DIGITS_MAX = 12
const LF = 10

export interface ResponseHead {
  readonly status: number
  /** By lower-case name. */
  readonly headers: Readonly<Record<string, string>>
}

export interface ResponseListener {
  onHead(head: ResponseHead): void
  /** `bytes` is a view into what was pushed. */
  onBody(bytes: Uint8Array): void
  onEnd(): void
}

type Expected = 'status' | 'header' | 'chunkSize' | 'body' | 'chunkEnd' | 'nothing'

export class ResponseParser {
  readonly #listener: ResponseListener
  #expected: Expected = 'status'
  #status = 0
  #headers: Record<string, string> = {}
  #isChunked = false
  /** What is left of the chunk or the body. Infinity if the body ends with the connection. */
  #missingBytes = 0
  /** The digits of a chunk's size go straight into `#missingBytes`, because nearly every message is a chunk. */
  #sizeDigits = 0
  #line = ''
  #textBytes = 0

  constructor(listener: ResponseListener) {
    this.#listener = listener
  }

  /** Keeps no reference to `bytes`. @throws ProtocolError if the response is malformed, and what the listener throws */
  push(bytes: Uint8Array): void {
    let at = 0
    while (at < bytes.length && this.#expected !== 'nothing') {
      if (this.#expected === 'body') {
        const start = at
        at = Math.min(bytes.length, at + this.#missingBytes)
        this.#missingBytes -= at - start
        this.#listener.onBody(bytes.subarray(start, at))
        if (this.#missingBytes > 0) return
        if (this.#isChunked) this.#expected = 'chunkEnd'
        else this.#end()
        continue
      }
      if (++this.#textBytes > TEXT_BYTES_MAX) throw malformed('the headers are too long')
      const byte = bytes[at++]!
      const digit = this.#expected === 'chunkSize' && this.#line === '' ? hexDigit(byte) : -1
      if (digit >= 0 && this.#sizeDigits < SIZE_DIGITS_MAX) {
        this.#sizeDigits++
        this.#missingBytes = 16 * this.#missingBytes + digit
      } else if (byte === LF) this.#takeLine()
      else this.#line += String.fromCharCode(byte)
    }
  }

  /** Reports the end of the connection. @returns whether the response is complete */
  close(): boolean {
    if (this.#missingBytes === Infinity) this.#end()
    return this.#expected === 'nothing'
  }

  #takeLine(): void {
    const line = this.#line === '\r' ? '' : this.#line.trimEnd()
    this.#line = ''
    if (this.#expected === 'chunkSize') this.#takeChunkSize(line)
    else if (this.#expected === 'status') this.#takeStatus(line)
    else if (this.#expected === 'header') this.#takeHeader(line)
    else if (line === '') this.#expected = 'chunkSize'
    else throw malformed('a chunk is longer than its size')
  }

  #takeStatus(line: string): void {
    const [, status] = /^HTTP\/1\.[01] (\d{3})(?: |$)/.exec(line) ?? []
    if (status === undefined) throw malformed('expected HTTP/1.1')
    this.#status = Number(status)
    this.#headers = Object.create(null) as Record<string, string>
    this.#expected = 'header'
  }

  #takeHeader(line: string): void {
    if (line === '') return this.#endHead()
    const colon = line.indexOf(':')
    if (colon <= 0) throw malformed('invalid header')
    this.#headers[line.slice(0, colon).toLowerCase()] ??= line.slice(colon + 1).trim()
  }

  #endHead(): void {
    // A proxy may send interim responses, such as 103 Early Hints. After 101, the connection no longer carries HTTP.
    if (this.#status < 200 && this.#status !== 101) this.#expected = 'status'
    else this.#startBody()
  }

  #startBody(): void {
    const headers = this.#headers
    const length = headers['content-length']
    if (length !== undefined && !/^\d{1,15}$/.test(length)) throw malformed('invalid Content-Length')
    this.#isChunked = headers['transfer-encoding']?.toLowerCase() === 'chunked'
    this.#expected = this.#isChunked ? 'chunkSize' : 'body'
    if (!this.#isChunked) this.#missingBytes = Number(length ?? Infinity)
    this.#listener.onHead({ status: this.#status, headers })
    if (!this.#isChunked && this.#missingBytes === 0) this.#end()
  }

  /** @param rest what follows the digits */
  #takeChunkSize(rest: string): void {
    if (this.#sizeDigits === 0 || (rest !== '' && !rest.startsWith(';')))
      throw malformed('invalid chunk size')
    this.#sizeDigits = 0
    this.#textBytes = 0
    if (this.#missingBytes === 0) this.#end()
    else this.#expected = 'body'
  }

  #end(): void {
    this.#expected = 'nothing'
    this.#missingBytes = 0
    this.#listener.onEnd()
  }
}

/** @returns -1 if `byte` is no hexadecimal digit */
function hexDigit(byte: number): number {
  if (byte >= 0x30 && byte <= 0x39) return byte - 0x30
  const lowerCase = byte | 0x20
  return lowerCase >= 0x61 && lowerCase <= 0x66 ? lowerCase - 0x61 + 10 : -1
}

function malformed(reason: string): ProtocolError {
  return new ProtocolError(`Parse Error: ${reason}`)
}
