/**
 * Turns files into text. A file is in UTF-8, unless it starts with the byte-order mark of UTF-16, as the redirected output of
 * Windows PowerShell does.
 */
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js'

const LINE_FEED = 0x0a
const PROBLEMS = { invalid: 'the text is not UTF-8', nul: 'the text contains a NUL character' }

/** A file is in another encoding. The caller adds its name. */
export class TextError extends Error {
  override readonly name = 'TextError'
  /** 1-based. */
  readonly line: number
  /** The message without the line. */
  readonly detail: string

  constructor(line: number, problem: keyof typeof PROBLEMS = 'invalid') {
    const detail = `${PROBLEMS[problem]}; save the file as UTF-8`
    super(`line ${line}: ${detail}`)
    this.line = line
    this.detail = detail
  }
}

/** @param head at least the first two bytes of a file, if it has that many */
export function encodingOf(head: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  return getBOMEncoding(head) ?? 'utf-8'
}

/** Decodes a file that arrives in chunks, and drops its byte-order mark. */
export class FileDecoder {
  readonly #decoder: InstanceType<typeof TextDecoder>
  #line = 1

  /** @param head see `encodingOf` */
  constructor(head: Uint8Array) {
    this.#decoder = new TextDecoder(encodingOf(head), { fatal: true })
  }

  /** @throws TextError */
  decode(chunk: Uint8Array, { isLast }: { readonly isLast: boolean }): string {
    let text = ''
    let at = 0
    // One line at a time, because the decoder's error has no position.
    do {
      const end = chunk.indexOf(LINE_FEED, at) + 1 || chunk.length
      text += this.#decodeLine(chunk.subarray(at, end), !isLast || end < chunk.length)
      at = end
    } while (at < chunk.length)
    return text
  }

  #decodeLine(bytes: Uint8Array, stream: boolean): string {
    let text: string
    try {
      text = this.#decoder.decode(bytes, { stream })
    } catch {
      throw new TextError(this.#line)
    }
    // UTF-16 without a byte-order mark can be valid UTF-8, with a NUL beside each ASCII character.
    if (text.includes('\0')) throw new TextError(this.#line, 'nul')
    if (text.includes('\n')) this.#line++
    return text
  }
}

/** Decodes a whole file. @throws TextError */
export function decodeText(file: Uint8Array): string {
  return new FileDecoder(file).decode(file, { isLast: true })
}
