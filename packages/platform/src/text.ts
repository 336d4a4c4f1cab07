/** A file contains bytes that are invalid in its detected encoding. */
export class TextError extends Error {
  override readonly name = 'TextError'
  /** 1-based. */
  readonly line: number

  constructor(line: number) {
    super(`line ${line} is not in UTF-8: save the file in that encoding`)
    this.line = line
  }
}

const NEWLINE = 0x0a

/**
 * Detects the encoding from the byte-order mark, or from the zero bytes of UTF-16.
 *
 * @param bytes must start with an ASCII character, which is what distinguishes UTF-16 without a BOM from UTF-8
 */
export function encodingOf([first, second]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le'
  return (first === 0xfe && second === 0xff) || (first === 0 && second !== 0) ? 'utf-16be' : 'utf-8'
}

/**
 * Decodes a text file in UTF-8 or UTF-16, with or without a byte-order mark. UTF-16 matters because Windows
 * PowerShell uses it for redirected output.
 *
 * @param bytes see `encodingOf`
 * @throws TextError
 */
export function decodeText(bytes: Uint8Array): string {
  try {
    return new TextDecoder(encodingOf(bytes), { fatal: true }).decode(bytes)
  } catch {
    throw new TextError(firstBadLine(bytes))
  }
}

/** A UTF-8 sequence never spans a newline, so each line can be validated separately. */
function firstBadLine(bytes: Uint8Array): number {
  const decoder = new TextDecoder('utf-8', { fatal: true })
  let line = 1
  for (let from = 0; from < bytes.length; line++) {
    const end = bytes.indexOf(NEWLINE, from)
    const next = end < 0 ? bytes.length : end + 1
    try {
      decoder.decode(bytes.subarray(from, next))
    } catch {
      return line
    }
    from = next
  }
  return line
}
