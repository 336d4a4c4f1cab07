/**
 * User and role names are keys, and bbolt allows longer ones than LMDB. A row whose key exceeds `KEY_BYTES_MAX` is
 * stored as:
 *
 *     key    the first KEY_BYTES_MAX bytes of the key | SHA-256 of the key
 *     value  length of the key (2 bytes, big-endian) | key | value
 *
 * Such a row keeps its position relative to all rows with ordinary keys.
 */
import { createHash } from 'node:crypto'
import { KEY_BYTES_MAX, LONG_KEY_BYTES_MAX, type Row } from './backend.ts'
import type { Bucket } from './buckets.ts'

const LENGTH_BYTES = 2
const HASH_BYTES = 32

export function allowsLongKeys(bucket: Bucket): boolean {
  return bucket === 'authUsers' || bucket === 'authRoles'
}

/** Whether `key` is valid in `bucket`, but must be stored in the layout above. */
export function isLongKey(bucket: Bucket, key: Uint8Array): boolean {
  return key.length > KEY_BYTES_MAX && key.length <= LONG_KEY_BYTES_MAX && allowsLongKeys(bucket)
}

/** Whether a data file can have a key of this length in `bucket`. */
export function isStoredKeyLength(bucket: Bucket, length: number): boolean {
  if (length <= KEY_BYTES_MAX) return length > 0
  return length === KEY_BYTES_MAX + HASH_BYTES && allowsLongKeys(bucket)
}

export function storedKey(key: Uint8Array): Uint8Array {
  return Buffer.concat([key.subarray(0, KEY_BYTES_MAX), createHash('sha256').update(key).digest()])
}

export function storedRow(key: Uint8Array, value: Uint8Array): Row {
  const length = Buffer.alloc(LENGTH_BYTES)
  length.writeUInt16BE(key.length)
  return [storedKey(key), Buffer.concat([length, key, value])]
}

/** The inverse of `storedRow`. @returns views into `stored` */
export function originalRow(stored: Uint8Array): Row {
  const valueAt = LENGTH_BYTES + ((stored[0]! << 8) | stored[1]!)
  return [stored.subarray(LENGTH_BYTES, valueAt), stored.subarray(valueAt)]
}

export function compareRows([a]: Row, [b]: Row): number {
  return Buffer.compare(a, b)
}
