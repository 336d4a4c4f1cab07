/**
 * Splits a stream of text chunks into JSON values.
 *
 * It tracks only brackets and quotes, and scans each character once, however small the chunks are. Validation is left
 * to the parser, which receives each value whole.
 */
export class JsonSplitter {
  /** The current chunk, and the offset of its next unscanned character. */
  #chunk = ''
  #at = 0
  /** Earlier chunks of the incomplete value. */
  #earlier: string[] = []
  #earlierLength = 0
  /** Offset at which the incomplete value starts in `#chunk`; -1 between values. */
  #start = -1
  #depth = 0
  #inString = false
  #escaped = false

  /** Length of the incomplete value so far, in characters. */
  get pendingLength(): number {
    return this.#start < 0 ? 0 : this.#earlierLength + this.#chunk.length - this.#start
  }

  /** Adds a chunk. `next` must have returned undefined since the previous call. */
  push(chunk: string): void {
    if (this.#start >= 0) {
      this.#earlier.push(this.#chunk.slice(this.#start))
      this.#earlierLength += this.#chunk.length - this.#start
      this.#start = 0
    }
    this.#chunk = chunk
    this.#at = 0
  }

  /** @returns the next complete value, or undefined if more input is needed */
  next(): string | undefined {
    const chunk = this.#chunk
    while (this.#at < chunk.length) {
      const unit = chunk.charCodeAt(this.#at)
      if (this.#inString) {
        this.#at++
        if (this.#escaped) this.#escaped = false
        else if (unit === 0x5c) this.#escaped = true
        else if (unit === 0x22) {
          this.#inString = false
          if (this.#depth === 0) return this.#take()
        }
        continue
      }
      const isSpace = unit === 0x20 || unit === 0x0a || unit === 0x0d || unit === 0x09
      const isOpening = unit === 0x7b || unit === 0x5b
      if (this.#start < 0) {
        if (isSpace) {
          this.#at++
          continue
        }
        this.#start = this.#at
      } else if (this.#depth === 0 && (isSpace || isOpening || unit === 0x22)) {
        // A literal or number has no terminator, so it ends where the next token starts.
        return this.#take()
      }
      this.#at++
      if (unit === 0x22) this.#inString = true
      else if (isOpening) this.#depth++
      else if (unit === 0x7d || unit === 0x5d) {
        if (this.#depth > 0) this.#depth--
        if (this.#depth === 0) return this.#take()
      }
    }
    return undefined
  }

  /** Call this at the end of input. @returns a trailing literal, number or truncated value, if any */
  rest(): string | undefined {
    return this.#start < 0 ? undefined : this.#take()
  }

  #take(): string {
    const value = this.#earlier.join('') + this.#chunk.slice(this.#start, this.#at)
    this.#earlier = []
    this.#earlierLength = 0
    this.#start = -1
    this.#depth = 0
    this.#inString = false
    this.#escaped = false
    return value
  }
}
