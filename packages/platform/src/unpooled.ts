/**
 * Copies for bytes that are kept for long. Below 32 KiB, `Buffer.from`, `Buffer.concat` and `Buffer.allocUnsafe` return a view of
 * a shared slab of 64 KiB. Each view keeps its whole slab alive, and no memory budget counts that.
 */

/** Like `Buffer.from`, but the copy has memory of its own. */
export function unpooledCopy(bytes: Uint8Array): Buffer<ArrayBuffer> {
  const copy = Buffer.allocUnsafeSlow(bytes.length)
  copy.set(bytes)
  return copy
}

/** Like `Buffer.concat`, but the result has memory of its own. */
export function unpooledConcat(parts: readonly Uint8Array[]): Buffer<ArrayBuffer> {
  const joined = Buffer.allocUnsafeSlow(parts.reduce((sum, { length }) => sum + length, 0))
  let at = 0
  for (const part of parts) {
    joined.set(part, at)
    at += part.length
  }
  return joined
}

/** Returns `bytes`, or a copy if they would keep more than twice their size alive. */
export function unpooled<Bytes extends Uint8Array>(bytes: Bytes): Bytes | Buffer {
  return bytes.buffer.byteLength > 2 * bytes.length ? unpooledCopy(bytes) : bytes
}
