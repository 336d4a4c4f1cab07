/**
 * Encodes and decodes the keys of the bucket `key`. They are big-endian, so they sort in revision order:
 *
 *     0   8 bytes   main: the store's revision
 *     8   1 byte    '_'
 *     9   8 bytes   sub: the position of the change within that revision
 *    17   1 byte    't', only for a tombstone
 */

export const REVISION_BYTES = 17
export const TOMBSTONE_BYTES = 18
const SEPARATOR = 0x5f
const TOMBSTONE = 0x74
const TWO_32 = 4_294_967_296

export class RevisionKeyError extends Error {
  override readonly name = 'RevisionKeyError'
}

/** Writes REVISION_BYTES bytes to `out` at `at`. */
export function writeRevisionKey(out: Uint8Array, at: number, main: number, sub: number): void {
  writeUint32(out, at, Math.floor(main / TWO_32))
  writeUint32(out, at + 4, main >>> 0)
  out[at + 8] = SEPARATOR
  writeUint32(out, at + 9, 0)
  writeUint32(out, at + 13, sub)
}

/** Writes TOMBSTONE_BYTES bytes to `out` at `at`. */
export function writeTombstoneKey(out: Uint8Array, at: number, main: number, sub: number): void {
  writeRevisionKey(out, at, main, sub)
  out[at + REVISION_BYTES] = TOMBSTONE
}

export function revisionKey(main: number, sub = 0): Uint8Array {
  const key = new Uint8Array(REVISION_BYTES)
  writeRevisionKey(key, 0, main, sub)
  return key
}

export function isRevisionKey(bytes: Uint8Array, at = 0, end = bytes.length): boolean {
  const length = end - at
  return (
    bytes[at + 8] === SEPARATOR &&
    (length === REVISION_BYTES || (length === TOMBSTONE_BYTES && bytes[at + REVISION_BYTES] === TOMBSTONE)) &&
    bytes[at]! * 256 + bytes[at + 1]! < 0x20 && // a safe integer, and not negative
    readUint32(bytes, at + 9) === 0
  )
}

/** @throws RevisionKeyError when `bytes[at, end)` is not a revision */
export function checkRevisionKey(bytes: Uint8Array, at = 0, end = bytes.length): void {
  if (isRevisionKey(bytes, at, end)) return
  throw new RevisionKeyError(
    `not the key of a revision: ${Buffer.from(bytes.subarray(at, end)).toString('hex')}`,
  )
}

/** The key must have passed `checkRevisionKey`. This also applies to the next two functions. */
export function readMain(key: Uint8Array, at = 0): number {
  return readUint32(key, at) * TWO_32 + readUint32(key, at + 4)
}

export function readSub(key: Uint8Array, at = 0): number {
  return readUint32(key, at + 13)
}

export function isTombstoneKey(key: Uint8Array): boolean {
  return key.length === TOMBSTONE_BYTES
}

function writeUint32(out: Uint8Array, at: number, value: number): void {
  out[at] = value >>> 24
  out[at + 1] = value >>> 16
  out[at + 2] = value >>> 8
  out[at + 3] = value
}

function readUint32(bytes: Uint8Array, at: number): number {
  return ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0
}
