/**
 * Byte and string conversions on top of `Buffer`, which is several times faster than the web APIs and is on the path
 * of every message. Browsers get `web.ts` instead, through `exports` in package.json.
 */

export { unpooled } from '../unpooled.ts'

/** Encodes as UTF-8. A lone surrogate becomes U+FFFD. */
export function utf8Bytes(text: string): Uint8Array {
  return Buffer.from(text, 'utf8')
}

/** Decodes UTF-8. Each invalid sequence becomes U+FFFD. */
export function utf8Text(bytes: Uint8Array): string {
  return bufferOf(bytes).toString('utf8')
}

/** Standard base64 with padding. */
export function base64Text(bytes: Uint8Array): string {
  return bufferOf(bytes).toString('base64')
}

/** Decodes standard base64, with or without padding. */
export function base64Bytes(text: string): Uint8Array {
  return Buffer.from(text, 'base64')
}

export function joinBytes(parts: readonly Uint8Array[]): Uint8Array {
  return Buffer.concat(parts)
}

/** Compares lexicographically: negative if `one` sorts first, positive if `other` does, 0 if they are equal. */
export function compareBytes(one: Uint8Array, other: Uint8Array): number {
  return Buffer.compare(one, other)
}

function bufferOf({ buffer, byteOffset, byteLength }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, byteLength)
}
