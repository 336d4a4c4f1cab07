/** The browser implementation of `node.ts`. */

const encoder = new TextEncoder()
const decoder = new TextDecoder('utf-8', { ignoreBOM: true })
/** An argument count that is safe to spread in every engine. */
const CODES_MAX = 8192

export function utf8Bytes(text: string): Uint8Array {
  return encoder.encode(text)
}

export function utf8Text(bytes: Uint8Array): string {
  return decoder.decode(bytes)
}

export function base64Text(bytes: Uint8Array): string {
  let binary = ''
  for (let at = 0; at < bytes.length; at += CODES_MAX)
    binary += String.fromCharCode(...bytes.subarray(at, at + CODES_MAX))
  return btoa(binary)
}

export function base64Bytes(text: string): Uint8Array {
  const binary = atob(text)
  const bytes = new Uint8Array(binary.length)
  for (let i = 0; i < binary.length; i++) bytes[i] = binary.charCodeAt(i)
  return bytes
}

export function joinBytes(parts: readonly Uint8Array[]): Uint8Array {
  const joined = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0))
  let at = 0
  for (const part of parts) {
    joined.set(part, at)
    at += part.length
  }
  return joined
}

export function compareBytes(one: Uint8Array, other: Uint8Array): number {
  const length = Math.min(one.length, other.length)
  for (let i = 0; i < length; i++) if (one[i] !== other[i]) return one[i]! - other[i]!
  return one.length - other.length
}

/** Browsers have no buffer pool. */
export function unpooled(bytes: Uint8Array): Uint8Array {
  return bytes
}
