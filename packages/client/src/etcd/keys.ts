/**
 * A string or byte array always means exactly one key. Ranges have their own type, `Keys`, so that a missing slash
 * cannot turn an operation on one key into one on many.
 */
import { bytesOf, EMPTY, isOpenEnd } from '@etcd-ts/api'
import { unpooled } from '@etcd-ts/platform/bytes'
import { prefixEnd } from '../core/services/kv.ts'

/** A single key: a string, which is encoded as UTF-8, or bytes. */
export type Key = string | Uint8Array

/** The key range `[from, to)` in byte order. Create one with `prefix` or `range`, or use `everything`. */
export interface Keys {
  /** The inclusive lower bound. */
  readonly from: Uint8Array
  /** The exclusive upper bound; undefined for none. */
  readonly to: Uint8Array | undefined
}

/** All keys of a store: the whole key space for `Etcd`, or all keys under the prefix of `at`. */
export const everything: Keys = { from: EMPTY, to: undefined }

/**
 * Selects all keys that start with `start`. `prefix('/jobs')` matches `/jobs/1` but also `/jobs-old`; end it with a
 * slash to select a directory.
 */
export function prefix(start: Key): Keys {
  const from = boundOf(start)
  return { from, to: endOfPrefix(from) }
}

/**
 * Selects the keys in `[from, to)`. Without `to`, the range has no upper bound. On a store without a prefix, two values of
 * `to` are special, as in etcd: `''` selects only `from`, and `'\0'` sets no upper bound.
 */
export function range(from: Key, to?: Key): Keys {
  return { from: boundOf(from), to: to === undefined ? undefined : boundOf(to) }
}

/** A range may be kept for long, as by a watch. */
function boundOf(key: Key): Uint8Array {
  return typeof key === 'string' ? unpooled(bytesOf(key)) : bytesOfKey(key)
}

export function bytesOfKey(key: Key): Uint8Array {
  if (typeof key === 'string') return bytesOf(key)
  if (key instanceof Uint8Array) return key
  throw new TypeError('key must be a string or a Uint8Array, not a range or another type')
}

export function isKeys(keys: Key | Keys): keys is Keys {
  return typeof keys === 'object' && 'from' in keys
}

/** The smallest key greater than all keys with the prefix `start`; undefined if there is none. */
export function endOfPrefix(start: Uint8Array): Uint8Array | undefined {
  const end = prefixEnd(start)
  return isOpenEnd(end) ? undefined : unpooled(end)
}
