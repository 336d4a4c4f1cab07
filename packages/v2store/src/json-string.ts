/** Keys and values as JSON strings. They can have megabytes, and any character may need an escape. */
import { formatJson } from '@etcd-ts/api'
import { isSurrogate } from './path.ts'

const NOT_PLAIN = /[^ !#-%'-;=?-[\]-~]/
/** The length of an escape such as `\u003c`. */
const ESCAPE_BYTES = 6
/** `formatJson` calls a function for each escape, which takes seconds for the largest value. */
const SHORT_LENGTH_MAX = 64 * 1024

const ASCII = Array.from({ length: 0x80 }, (_, code) => formatJson(String.fromCharCode(code)).slice(1, -1))
const ASCII_BYTES = Uint8Array.from(ASCII, ({ length }) => length)
/** The JSON of each ASCII character, padded to a 64-bit word so that one store writes it. */
const ASCII_WORDS = Float64Array.from(ASCII, (json) => Buffer.from(json.padEnd(8)).readDoubleLE())

/** Whether `text` is ASCII without escapes. */
export function isPlain(text: string): boolean {
  return !NOT_PLAIN.test(text)
}

/** The most that `formatJson` makes of `text` in UTF-8, without the quotes. */
export function jsonBytes(text: string): number {
  let bytes = text.search(NOT_PLAIN)
  if (bytes < 0) return text.length
  for (let at = bytes; at < text.length; at++) {
    const code = text.charCodeAt(at)
    if (code < 0x80) bytes += ASCII_BYTES[code]!
    else if (code < 0x800) bytes += 2
    else if (text.codePointAt(at)! > 0xffff) {
      bytes += 4
      at++
    } else bytes += isSurrogate(code) || code === 0x2028 || code === 0x2029 ? ESCAPE_BYTES : 3
  }
  return bytes
}

/** Equals `formatJson(text)`. */
export function jsonString(text: string): string {
  if (text.length <= SHORT_LENGTH_MAX) return formatJson(text)
  if (isPlain(text)) return `"${text}"`
  const utf8 = Buffer.from(text)
  const json = Buffer.allocUnsafe(ESCAPE_BYTES * text.length + 8)
  const words = new DataView(json.buffer, json.byteOffset, json.length)
  let length = 0
  for (let at = 0; at < utf8.length; at++) {
    const byte = utf8[at]!
    if (byte < 0x80) {
      words.setFloat64(length, ASCII_WORDS[byte]!, true)
      length += ASCII_BYTES[byte]!
    } else json[length++] = byte
  }
  const escaped = json.toString('utf8', 0, length)
  return `"${escaped.replaceAll('\u2028', '\\u2028').replaceAll('\u2029', '\\u2029')}"`
}
