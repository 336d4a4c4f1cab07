/** Text in which nothing hides: what is not printed is written as an escape sequence. */

/**
 * Control and format characters (among them those that turn the direction), lone surrogates, and what Unicode has not given out.
 * What joins pictures into one, such as a family, is seen by that.
 */
const HIDDEN =
  /((?!(?<=\p{Extended_Pictographic}[\u{fe0f}\p{Emoji_Modifier}]?)\u{200d}\p{Extended_Pictographic})[\p{C}\p{Zl}\p{Zp}])/u

/** A piece of a text, or one hidden character. */
export interface Piece {
  readonly text: string
  readonly isHidden: boolean
}

/** @param text as `textOf` gives it: bytes that are no UTF-8 are lone surrogates */
export function piecesOf(text: string): Piece[] {
  return text
    .split(HIDDEN)
    .map((part, i) => ({ text: i % 2 === 0 ? part : escapeOf(part), isHidden: i % 2 === 1 }))
    .filter(({ text }) => text !== '')
}

const SHORT: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t', '\0': '\\0' }

function escapeOf(character: string): string {
  const code = character.codePointAt(0)!
  const isByte = code >= 0xdc80 && code <= 0xdcff
  if (isByte) return `\\x${(code - 0xdc00).toString(16)}`
  return SHORT[character] ?? `\\u{${code.toString(16)}}`
}
