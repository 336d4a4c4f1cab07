const QUOTE = 0x22
const COMMA = 0x2c
const COLON = 0x3a
const BACKSLASH = 0x5c
const OPEN_ARRAY = 0x5b
const CLOSE_ARRAY = 0x5d
const OPEN_OBJECT = 0x7b
const CLOSE_OBJECT = 0x7d

/**
 * Walks through JSON in UTF-8, member by member, so that its reader can pause anywhere in a large document. It only finds where values
 * end, and leaves them to `JSON.parse`. Every method throws SyntaxError for what is not JSON.
 */
export class JsonCursor {
  readonly #bytes: Buffer
  /** Whether an object or array has just been entered, so that no comma comes next. */
  #isFirst = false
  #at = 0

  constructor(bytes: Uint8Array) {
    this.#bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  }

  /** The number of bytes that have been read. */
  get at(): number {
    return this.#at
  }

  /** Goes into the next value if that is an object. @returns whether it is one */
  enter(): boolean {
    this.#isFirst = this.#take(OPEN_OBJECT)
    return this.#isFirst
  }

  /** Reads the name of the next member, whose value follows. At the end of the object it leaves that, and returns undefined. */
  name(): string | undefined {
    const isFirst = this.#isFirst
    this.#isFirst = false
    if (this.#take(CLOSE_OBJECT)) return undefined
    if (!isFirst && !this.#take(COMMA)) throw this.#unexpected()
    const name = this.value()
    if (typeof name !== 'string' || !this.#take(COLON)) throw this.#unexpected()
    return name
  }

  /** Goes into the next value if that is an array. @returns whether it is one */
  enterArray(): boolean {
    this.#isFirst = this.#take(OPEN_ARRAY)
    return this.#isFirst
  }

  /** Passes over the next item of an array, unchecked. @returns its JSON; undefined at the end of the array, which it leaves */
  item(): Buffer | undefined {
    const isFirst = this.#isFirst
    this.#isFirst = false
    if (this.#take(CLOSE_ARRAY)) return undefined
    if (!isFirst && !this.#take(COMMA)) throw this.#unexpected()
    const start = this.#at
    this.#skip(Infinity)
    return this.#bytes.subarray(start, this.#at)
  }

  /**
   * Reads the next value, with all that is in it.
   *
   * @param depthMax levels of objects and arrays; a value with more is left unread, and undefined is returned
   */
  value(depthMax = Infinity): unknown {
    const start = this.#at
    return this.#skip(depthMax) ? JSON.parse(this.#bytes.toString('utf8', start, this.#at)) : undefined
  }

  /** Goes to the end of the next value. @returns false, and stays, if it has more than `depthMax` levels */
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

  /** Checks that only white space is left. */
  end(): void {
    if (this.#peek() !== undefined) throw this.#unexpected()
  }

  #take(byte: number): boolean {
    if (this.#peek() !== byte) return false
    this.#at++
    return true
  }

  /** Skips white space. @returns the next byte */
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
