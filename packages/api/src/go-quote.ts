/** Quotes and unquotes strings like Go's `%q`, as in etcd's error messages and output formats. */
import { joinBytes } from '@etcd-ts/platform/bytes'
import { bytesOf, runesOf, textOf } from './byte-text.ts'

const SHORT = new Map([
  [0x07, '\\a'],
  [0x08, '\\b'],
  [0x09, '\\t'],
  [0x0a, '\\n'],
  [0x0b, '\\v'],
  [0x0c, '\\f'],
  [0x0d, '\\r'],
  [0x22, '\\"'],
  [0x5c, '\\\\'],
])

/** `value` between double quotes; what is not printable UTF-8 is escaped. */
export function quote(value: string | Uint8Array): string {
  let text = '"'
  const bytes = typeof value === 'string' ? bytesOf(value) : value
  for (const { code, valid } of runesOf(bytes)) text += valid ? quotedRune(code) : `\\x${hex(code, 2)}`
  return text + '"'
}

function quotedRune(code: number): string {
  const short = SHORT.get(code)
  if (short !== undefined) return short
  const rune = String.fromCodePoint(code)
  if (code < 0x80) return code < 0x20 || code === 0x7f ? `\\x${hex(code, 2)}` : rune
  // The pattern is inline because Unicode classes take milliseconds to compile, which a constant would cost at
  // start-up.
  if (/^[\p{L}\p{M}\p{N}\p{P}\p{S}]$/u.test(rune)) return rune
  return code < 0x10000 ? `\\u${hex(code, 4)}` : `\\U${hex(code, 8)}`
}

function hex(value: number, digits: number): string {
  return value.toString(16).padStart(digits, '0')
}

const ESCAPES = /\\(?:x([0-9a-fA-F]{2})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8})|([0-7]{3})|([abfnrtv\\"]))/y
const SIMPLE: Readonly<Record<string, number>> = {
  a: 7,
  b: 8,
  f: 12,
  n: 10,
  r: 13,
  t: 9,
  v: 11,
  '\\': 92,
  '"': 34,
}

/**
 * Parses the quoted string at the start of `text`: double quotes with escapes, or back quotes without.
 *
 * @returns the value and the offset after it, or undefined if `text` does not start with a valid quoted string
 */
export function unquotePrefix(text: string): { readonly value: string; readonly end: number } | undefined {
  if (text[0] === '`') {
    const end = text.indexOf('`', 1)
    return end < 0 ? undefined : { value: text.slice(1, end), end: end + 1 }
  }
  if (text[0] !== '"') return undefined
  const parts: Uint8Array[] = []
  for (let at = 1; at < text.length;) {
    if (text[at] === '"') return { value: textOf(joinBytes(parts)), end: at + 1 }
    if (text[at] === '\n') return undefined
    if (text[at] !== '\\') {
      const rune = String.fromCodePoint(text.codePointAt(at)!)
      parts.push(bytesOf(rune))
      at += rune.length
      continue
    }
    ESCAPES.lastIndex = at
    const match = ESCAPES.exec(text)
    const bytes = match && escapedBytes(match)
    if (!match || !bytes) return undefined
    parts.push(bytes)
    at += match[0].length
  }
  return undefined
}

function escapedBytes(match: RegExpExecArray): Uint8Array | undefined {
  const [, byte, short, long, octal, simple] = match
  if (simple !== undefined) return Uint8Array.of(SIMPLE[simple]!)
  if (byte !== undefined) return Uint8Array.of(parseInt(byte, 16))
  if (octal !== undefined) {
    const value = parseInt(octal, 8)
    return value > 255 ? undefined : Uint8Array.of(value)
  }
  const code = parseInt((short ?? long)!, 16)
  if (code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff)) return undefined
  return bytesOf(String.fromCodePoint(code))
}
