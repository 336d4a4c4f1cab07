/** The order of keys: that of their bytes, which differs from that of JavaScript's strings. */
import { bytesOf, compareBytes, joinBytes } from '@etcd-ts/api'

export function compareKeys(a: string, b: string): number {
  return compareBytes(bytesOf(a), bytesOf(b))
}

/** The smallest key above `key`: the end of the range that holds it alone. */
export function endOf(key: string | Uint8Array): Uint8Array {
  return joinBytes([typeof key === 'string' ? bytesOf(key) : key, Uint8Array.of(0)])
}
