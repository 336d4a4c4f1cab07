import { base64Bytes } from '@etcd-ts/platform/bytes'
import { type Recursion, inSteps, runToCompletion } from '@etcd-ts/platform/task'
import { JsonError } from './json.ts'
import { EMPTY } from './wire.ts'

const NOT_BASE64_DIGIT = /[^A-Za-z0-9+/]/
const CHARACTERS_PER_ITEM = 128

/** Decodes standard or URL-safe base64, with or without padding, ignoring line breaks. @throws JsonError with etcd's message */
export function decodeBase64(text: string): Uint8Array {
  return decodePlainBase64(text) ?? runToCompletion(inSteps(decodeAnyBase64(text)))
}

/** The fast path of `decodeBase64`. @returns undefined unless `text` is standard base64 with padding */
export function decodePlainBase64(text: string): Uint8Array | undefined {
  if (text === '') return EMPTY
  // Node's decoder silently skips invalid input, so validate the text first.
  const digits = text.search(NOT_BASE64_DIGIT)
  const tail = digits < 0 ? '' : text.slice(digits)
  return text.length % 4 === 0 && (tail === '' || tail === '=' || tail === '==')
    ? decodeValid(text)
    : undefined
}

/** The slow path of `decodeBase64`. */
export function* decodeAnyBase64(text: string): Recursion<Uint8Array> {
  const parts: string[] = []
  for (let at = 0; at < text.length; at += CHARACTERS_PER_ITEM) {
    parts.push(
      text
        .slice(at, at + CHARACTERS_PER_ITEM)
        .split('-')
        .join('+')
        .split('_')
        .join('/'),
    )
    yield
  }
  const standard = parts.join('')
  yield checkBase64(standard)
  return decodeValid(standard)
}

function decodeValid(text: string): Uint8Array {
  const bytes = base64Bytes(text)
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length)
}

function* checkBase64(text: string): Recursion {
  let digits = 0
  let padding = 0
  let offset = 0
  for (let i = 0; i < text.length; i++) {
    if (i % CHARACTERS_PER_ITEM === 0) yield
    const unit = text.charCodeAt(i)
    const at = offset
    offset += unit < 0x80 ? 1 : unit < 0x800 ? 2 : unit >= 0xd800 && unit < 0xe000 ? 2 : 3
    if (unit === 0x0a || unit === 0x0d) continue
    if (padding > 0 && (digits + padding) % 4 === 0) throw illegalBase64(at)
    if (unit === 0x3d) {
      if (padding === 0 && digits % 4 < 2) throw illegalBase64(at)
      padding++
    } else {
      if (padding > 0) throw illegalBase64(at - 1)
      if (NOT_BASE64_DIGIT.test(text[i]!)) throw illegalBase64(at)
      digits++
    }
  }
  if (padding === 0 ? digits % 4 !== 1 : (digits + padding) % 4 === 0) return
  // Like Go, report incomplete padding at the end, and a digit that is left over where it is.
  throw illegalBase64(padding > 0 ? offset : text.length - 1)
}

function illegalBase64(offset: number): JsonError {
  return new JsonError(`illegal base64 data at input byte ${offset}`)
}
