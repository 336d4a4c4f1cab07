import type { etcdserverpb } from '@etcd-ts/api'
import type { KeyIndex } from '../index/key-index.ts'
import type { PrefixAccount } from '../index/prefix-usage.ts'
import { pairBytes } from '../index/row-sizes.ts'
import { keyValueSize } from '../rows/key-value.ts'

export interface PrefixCost {
  readonly account: PrefixAccount
  /** The `rowBytes` of the new row, to within a few bytes. */
  readonly bytes: number
}

/** See `MvccStore.prefixCostOf`. @param main the revision that the put would get */
export function prefixCostOf(
  put: etcdserverpb.PutRequest,
  index: KeyIndex,
  main: number,
): PrefixCost | undefined {
  const { key, value, lease, ignoreValue } = put
  const matched = index.usage?.forNewKey(key, 0, key.length)
  if (matched === undefined) return undefined
  const bytes = pairBytes(keyValueSize(key.length, main, main, main, value.length, lease))
  // In a large index, finding the key costs more than all else that a limit adds to a put.
  const id = ignoreValue || index.usage!.hasSharedKeys(matched.rule) ? index.find(key) : 0
  if (id === 0) return { account: matched, bytes }
  return {
    account: index.usage!.of(id)!,
    bytes: ignoreValue ? Math.max(bytes, index.liveBytesOf(id)) : bytes,
  }
}
