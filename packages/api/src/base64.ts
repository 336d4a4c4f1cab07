import { base64Bytes } from '@etcd-ts/platform/bytes'
import { JsonError } from './json.ts'
import { EMPTY } from './wire.ts'

const NOT_BASE64_DIGIT = /[^A-Za-z0-9+/]/

/** Decodes standard or URL-safe base64, with or without padding, ignoring line breaks. @throws JsonError with etcd's message */
export function decodeBase64(text: string): Uint8Array {
  if (text === '') return EMPTY
  // Node's decoder silently skips invalid input, so validate the text first.
  const digits = text.search(NOT_BASE64_DIGIT)
  const tail = digits < 0 ? '' : text.slice(digits)
  const isPlain = text.length % 4 === 0 && (tail === '' || tail === '=' || tail === '==')
  const standard = isPlain ? text : text.replaceAll('-', '+').replaceAll('_', '/')
  if (!isPlain) checkBase64(standard)
  const bytes = base64Bytes(standard)
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length)
}

function checkBase64(text: string): void {
  let digits = 0
  let padding = 0
  let offset = 0
  for (let i = 0; i < text.length; i++) {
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
