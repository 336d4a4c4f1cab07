/**
 * How a call names its keys. A string or its bytes is always exactly one key; many keys are a `Keys`, made by `prefix`,
 * `range` or `everything`, so that a forgotten slash never turns one key into many.
 */
import { bytesOf, EMPTY, isOpenEnd } from '@etcd-ts/api'
import { prefixEnd } from '../kv.ts'

/** One key: text, which stands for its UTF-8, or bytes. */
export type Key = string | Uint8Array

/** Many keys: all from `from` on and below `to`, in the order of their bytes. */
export interface Keys {
  readonly from: Uint8Array
  /** Undefined: there is no upper end. */
  readonly to: Uint8Array | undefined
}

/** All keys of the store: at the top all that the cluster holds, below a prefix those below it. */
export const everything: Keys = { from: EMPTY, to: undefined }

/**
 * All keys that begin with `start`.
 *
 * `prefix('/jobs')` holds `/jobs/1` and also `/jobs-of-others`: end it with a slash to mean a folder.
 */
export function prefix(start: Key): Keys {
  const from = bytesOfKey(start)
  return { from, to: endOfPrefix(from) }
}

/** All keys from `from` on and below `to`, which is not among them; without `to` up to the last one. */
export function range(from: Key, to?: Key): Keys {
  return { from: bytesOfKey(from), to: to === undefined ? undefined : bytesOfKey(to) }
}

export function bytesOfKey(key: Key): Uint8Array {
  if (typeof key === 'string') return bytesOf(key)
  if (key instanceof Uint8Array) return key
  throw new TypeError('a key is a string or a Uint8Array; many keys are prefix(), range() or everything')
}

export function isKeys(keys: Key | Keys): keys is Keys {
  return typeof keys === 'object' && 'from' in keys
}

/** The smallest key above all that begin with `start`; undefined where there is none. */
export function endOfPrefix(start: Uint8Array): Uint8Array | undefined {
  const end = prefixEnd(start)
  return isOpenEnd(end) ? undefined : end
}
