/**
 * A lossless conversion between bytes and strings, for data that should be text but may hold any bytes: protobuf
 * strings, v2 keys and values, and command-line arguments. A byte that is not part of valid UTF-8 becomes the lone
 * surrogate U+DC00 + byte (0xDC80 to 0xDCFF). Valid UTF-8 never decodes to those, so the round trip preserves the
 * bytes.
 */
import { joinBytes, utf8Bytes, utf8Text } from '@etcd-ts/platform/bytes'

const ESCAPE = 0xdc00
/** The number of UTF-16 code units that are converted in one call. */
const UNITS_MAX = 8192
const encoder = new TextEncoder()

/** Encodes `text`: the inverse of `textOf`. */
export function bytesOf(text: string): Uint8Array {
  if (text.isWellFormed()) return utf8Bytes(text)
  const bytes = new Uint8Array(3 * text.length)
  let length = 0
  let from = 0
  const addUpTo = (end: number): void => {
    if (end > from) length += encoder.encodeInto(text.slice(from, end), bytes.subarray(length)).written
  }
  for (let i = 0; i < text.length; i++) {
    const code = text.codePointAt(i)!
    if (code > 0xffff) i++
    if (code < ESCAPE + 0x80 || code > ESCAPE + 0xff) continue
    addUpTo(i)
    bytes[length++] = code - ESCAPE
    from = i + 1
  }
  addUpTo(text.length)
  return joinBytes([bytes.subarray(0, length)])
}

/** Decodes `bytes` losslessly: the inverse of `bytesOf`. */
export function textOf(bytes: Uint8Array): string {
  let text = utf8Text(bytes)
  if (!text.includes('\ufffd')) return text
  text = ''
  const units: number[] = []
  for (let at = 0; at < bytes.length;) {
    const size = sequenceLength(bytes, at)
    const code = size === 0 ? ESCAPE + bytes[at]! : codeAt(bytes, at, size)
    if (code > 0xffff) units.push(0xd7c0 + (code >> 10), 0xdc00 + (code & 0x3ff))
    else units.push(code)
    at += size || 1
    if (units.length < UNITS_MAX && at < bytes.length) continue
    text += String.fromCharCode(...units)
    units.length = 0
  }
  return text
}

/** A code point, or a single byte (`valid` is false) that does not start a valid UTF-8 sequence. */
export interface Rune {
  readonly code: number
  readonly valid: boolean
}

/** Splits bytes into code points. Each invalid byte is yielded separately. */
export function* runesOf(bytes: Uint8Array): Generator<Rune> {
  for (let at = 0; at < bytes.length;) {
    const size = sequenceLength(bytes, at)
    yield size === 0 ? { code: bytes[at]!, valid: false } : { code: codeAt(bytes, at, size), valid: true }
    at += size || 1
  }
}

/** The code point of the well-formed sequence of `size` bytes at `at`. */
function codeAt(bytes: Uint8Array, at: number, size: number): number {
  let code = size === 1 ? bytes[at]! : bytes[at]! & (0x7f >> size)
  for (let i = 1; i < size; i++) code = (code << 6) | (bytes[at + i]! & 0x3f)
  return code
}

/** Length of the well-formed sequence at `at` (Unicode standard, table 3-7), 0 when there is none. */
function sequenceLength(bytes: Uint8Array, at: number): number {
  const first = bytes[at]!
  if (first < 0x80) return 1
  const size = first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : 2
  if (first < 0xc2 || first > 0xf4) return 0
  const second = bytes[at + 1] ?? 0
  const low = first === 0xe0 ? 0xa0 : first === 0xf0 ? 0x90 : 0x80
  const high = first === 0xed ? 0x9f : first === 0xf4 ? 0x8f : 0xbf
  if (second < low || second > high) return 0
  for (let i = 2; i < size; i++) {
    if (((bytes[at + i] ?? 0) & 0xc0) !== 0x80) return 0
  }
  return size
}
