/** Replaces invisible characters with escape sequences. */

/**
 * Matches control and format characters (including bidi overrides), lone surrogates and unassigned code points. A
 * zero-width joiner inside an emoji sequence is exempt, because its effect is visible.
 */
const HIDDEN =
  /((?!(?<=\p{Extended_Pictographic}[\u{fe0f}\p{Emoji_Modifier}]?)\u{200d}\p{Extended_Pictographic})[\p{C}\p{Zl}\p{Zp}])/u

/** A run of visible text, or the escape sequence of one invisible character. */
export interface Segment {
  readonly text: string
  readonly isHidden: boolean
}

/** @param text from `textOf`, which maps invalid UTF-8 bytes to lone surrogates */
export function segmentsOf(text: string): Segment[] {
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
