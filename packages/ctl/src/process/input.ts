import { textOf } from '@etcd-ts/api'
import { FileDecoder, TextError, encodingOf } from '@etcd-ts/platform'

const LINE_FEED = 0x0a
const CARRIAGE_RETURN = 0x0d
const BYTE_ORDER_MARK = '\ufeff'

/** Reads input as raw bytes, or as lines with any line ending. Lines are bytes, unless a byte-order mark says UTF-16. */
export class Input {
  readonly #name: string
  readonly #allowsNul: boolean
  readonly #next: () => Promise<Uint8Array | undefined>
  #held: Uint8Array = new Uint8Array()
  /** From the first line. */
  #encoding: ReturnType<typeof encodingOf> | undefined
  #utf16: FileDecoder | undefined
  #lines = 0
  /** The line terminator, which a carriage return may precede. Undefined until the first line is complete. */
  #lineEnd: number | undefined

  /**
   * @param next returns the next chunk, or undefined at EOF
   * @param options `name` is for errors. `allowsNul`: whether a line may start with NULs, as a log's may after a power failure
   */
  constructor(
    next: () => Promise<Uint8Array | undefined>,
    { name = 'standard input', allowsNul = false } = {},
  ) {
    this.#name = name
    this.#allowsNul = allowsNul
    this.#next = next
  }

  /** Reads all bytes after the lines that have been read. */
  async readAll(): Promise<Uint8Array> {
    const chunks = [this.#take(this.#held.length)]
    for (let chunk = await this.#next(); chunk !== undefined; chunk = await this.#next()) chunks.push(chunk)
    return Buffer.concat(chunks)
  }

  /** Reads a line without its terminator, which the last line may lack. Returns undefined at EOF. @throws Error for a wrong encoding */
  async readLine(): Promise<string | undefined> {
    for (let searched = 0; ;) {
      const length = this.#lineLength(searched)
      if (length > 0) {
        this.#lineEnd ??= LINE_FEED
        return this.#decode(this.#take(length)).replace(/\r?\n$|\r$/, '')
      }
      searched = this.#held.length
      const chunk = await this.#next()
      if (chunk !== undefined) {
        this.#held = Buffer.concat([this.#held, chunk])
      } else if (this.#lineEnd === undefined && searched > 0) {
        // The input has no line feed at all, so treat carriage returns as terminators.
        this.#lineEnd = CARRIAGE_RETURN
        searched = 0
      } else {
        return searched === 0 ? undefined : this.#decode(this.#take(searched)).replace(/\r$/, '')
      }
    }
  }

  /** @returns the length in bytes of the next line including its terminator, or 0 if the line is incomplete */
  #lineLength(from: number): number {
    const held = this.#held
    const end = this.#lineEnd ?? LINE_FEED
    const encoding = this.#encoding ?? encodingOf(held)
    if (encoding === 'utf-8') return held.indexOf(end, from) + 1
    const low = encoding === 'utf-16le' ? 0 : 1
    for (let at = from - (from % 2); at + 1 < held.length; at += 2)
      if (held[at + low] === end && held[at + 1 - low] === 0) return at + 2
    return 0
  }

  #decode(line: Uint8Array): string {
    this.#lines++
    try {
      if ((this.#encoding ??= encodingOf(line)) === 'utf-8') return this.#losslessText(line)
      return (this.#utf16 ??= new FileDecoder(line)).decode(line, { isLast: true })
    } catch (error) {
      throw error instanceof TextError
        ? new Error(`${this.#name}: ${error.message}`, { cause: error })
        : error
    }
  }

  /** Keys and values are arbitrary bytes, so invalid UTF-8 and NULs are preserved. */
  #losslessText(line: Uint8Array): string {
    // No command starts like this, but a line in UTF-16 without a byte-order mark does.
    if (!this.#allowsNul && line.subarray(0, 2).includes(0)) throw new TextError(this.#lines, 'nul')
    const text = textOf(line)
    return text.startsWith(BYTE_ORDER_MARK) ? text.slice(1) : text
  }

  #take(length: number): Uint8Array {
    const taken = this.#held.subarray(0, length)
    this.#held = this.#held.subarray(length)
    return taken
  }
}
