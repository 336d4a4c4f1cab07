import { textOf } from '@etcd-ts/api'
import { encodingOf } from '@etcd-ts/platform'

const LINE_FEED = 0x0a
const CARRIAGE_RETURN = 0x0d
const BYTE_ORDER_MARK = '\ufeff'

/** Reads input as lines, in any encoding that editors and shells write, or as unchanged bytes. */
export class Input {
  readonly #next: () => Promise<Uint8Array | undefined>
  #held: Uint8Array = new Uint8Array()
  /** The encoding of the whole input, known from its first line on. */
  #encoding: ReturnType<typeof encodingOf> | undefined
  /** What ends lines, after an optional carriage return. Undefined until the first one has ended. */
  #lineEnd: number | undefined

  /** @param next the next bytes, or undefined at the end */
  constructor(next: () => Promise<Uint8Array | undefined>) {
    this.#next = next
  }

  /** Reads all bytes after the lines that have been read. */
  async readAll(): Promise<Uint8Array> {
    const chunks = [this.#take(this.#held.length)]
    for (let chunk = await this.#next(); chunk !== undefined; chunk = await this.#next()) chunks.push(chunk)
    return Buffer.concat(chunks)
  }

  /** The next line without its end, which the last one need not have; undefined after that. */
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
        // Without a single line feed, carriage returns end the lines.
        this.#lineEnd = CARRIAGE_RETURN
        searched = 0
      } else {
        return searched === 0 ? undefined : this.#decode(this.#take(searched)).replace(/\r$/, '')
      }
    }
  }

  /** @returns the bytes of the next line with its end, or 0 when that has not come yet */
  #lineLength(from: number): number {
    const held = this.#held
    const end = this.#lineEnd ?? LINE_FEED
    if (held.length === 0) return 0
    const encoding = (this.#encoding ??= encodingOf(held))
    if (encoding === 'utf-8') return held.indexOf(end, from) + 1
    const low = encoding === 'utf-16le' ? 0 : 1
    for (let at = from - (from % 2); at + 1 < held.length; at += 2)
      if (held[at + low] === end && held[at + 1 - low] === 0) return at + 2
    return 0
  }

  /** Bytes that are not UTF-8 are kept, since keys and values may hold them. */
  #decode(line: Uint8Array): string {
    const encoding = this.#encoding ?? 'utf-8'
    if (encoding !== 'utf-8') return new TextDecoder(encoding).decode(line)
    const text = textOf(line)
    return text.startsWith(BYTE_ORDER_MARK) ? text.slice(1) : text
  }

  #take(length: number): Uint8Array {
    const taken = this.#held.subarray(0, length)
    this.#held = this.#held.subarray(length)
    return taken
  }
}
