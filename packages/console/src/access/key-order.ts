/** Compares keys by their bytes, as etcd does. JavaScript compares UTF-16 code units, which gives a different order. */
import { bytesOf, compareBytes, joinBytes } from '@etcd-ts/api'

export function compareKeys(a: string, b: string): number {
  return compareBytes(bytesOf(a), bytesOf(b))
}

/** The successor of `key`, which is the end of the range that contains only `key`. */
export function endOf(key: string | Uint8Array): Uint8Array {
  return joinBytes([typeof key === 'string' ? bytesOf(key) : key, Uint8Array.of(0)])
}
