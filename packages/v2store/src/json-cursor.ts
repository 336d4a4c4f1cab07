const QUOTE = 0x22
const COMMA = 0x2c
const COLON = 0x3a
const BACKSLASH = 0x5c
const OPEN_ARRAY = 0x5b
const CLOSE_ARRAY = 0x5d
const OPEN_OBJECT = 0x7b
const CLOSE_OBJECT = 0x7d

/**
 * A pull parser over UTF-8 JSON, which lets its caller yield anywhere in a large document. It only finds the
 * boundaries of values, and leaves their decoding to `JSON.parse`. Every method throws SyntaxError on malformed
 * input.
 */
export class JsonCursor {
  readonly #bytes: Buffer
  /** True directly after entering an object or array, where no comma is expected. */
  #isFirst = false
  #at = 0

  constructor(bytes: Uint8Array) {
    this.#bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  }

  get at(): number {
    return this.#at
  }

  /** Enters the next value if it is an object. @returns whether it did */
  enter(): boolean {
    this.#isFirst = this.#take(OPEN_OBJECT)
    return this.#isFirst
  }

  /** The caller must read the value next. At the end of the object, leaves it and returns undefined. */
  name(): string | undefined {
    const isFirst = this.#isFirst
    this.#isFirst = false
    if (this.#take(CLOSE_OBJECT)) return undefined
    if (!isFirst && !this.#take(COMMA)) throw this.#unexpected()
    const name = this.value()
    if (typeof name !== 'string' || !this.#take(COLON)) throw this.#unexpected()
    return name
  }

  /** Enters the next value if it is an array. @returns whether it did */
  enterArray(): boolean {
    this.#isFirst = this.#take(OPEN_ARRAY)
    return this.#isFirst
  }

  /** The raw, unvalidated JSON of the next element. At the end of the array, leaves it and returns undefined. */
  item(): Buffer | undefined {
    const isFirst = this.#isFirst
    this.#isFirst = false
    if (this.#take(CLOSE_ARRAY)) return undefined
    if (!isFirst && !this.#take(COMMA)) throw this.#unexpected()
    const start = this.#at
    this.#skip(Infinity)
    return this.#bytes.subarray(start, this.#at)
  }

  /** Parses the next value. One nested deeper than `depthMax` is left unread, and undefined is returned. */
  value(depthMax = Infinity): unknown {
    const start = this.#at
    return this.#skip(depthMax) ? JSON.parse(this.#bytes.toString('utf8', start, this.#at)) : undefined
  }

  /** Advances past the next value. @returns false, without advancing, if it nests deeper than `depthMax` */
  #skip(depthMax: number): boolean {
    const bytes = this.#bytes
    let at = this.#at
    for (let depth = 0; at < bytes.length; at++) {
      const byte = bytes[at]
      if (byte === QUOTE) {
        for (at++; at < bytes.length && bytes[at] !== QUOTE; at++) if (bytes[at] === BACKSLASH) at++
      } else if (byte === OPEN_OBJECT || byte === OPEN_ARRAY) {
        if (++depth > depthMax) return false
      } else if (byte === CLOSE_OBJECT || byte === CLOSE_ARRAY) {
        if (depth-- === 0) break
      } else if (depth === 0 && (byte === COMMA || byte === COLON)) break
    }
    this.#at = at
    return true
  }

  /** Checks that only whitespace remains. */
  end(): void {
    if (this.#peek() !== undefined) throw this.#unexpected()
  }

  #take(byte: number): boolean {
    if (this.#peek() !== byte) return false
    this.#at++
    return true
  }

  /** Skips whitespace. @returns the next byte, without consuming it */
  #peek(): number | undefined {
    for (; ; this.#at++) {
      const byte = this.#bytes[this.#at]
      if (byte !== 0x20 && byte !== 0x0a && byte !== 0x0d && byte !== 0x09) return byte
    }
  }

  #unexpected(): SyntaxError {
    return new SyntaxError(`invalid JSON at byte ${this.#at}`)
  }
}
