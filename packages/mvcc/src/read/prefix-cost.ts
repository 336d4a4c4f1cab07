import type { etcdserverpb } from '@etcd-ts/api'
import type { KeyIndex } from '../index/key-index.ts'
import type { PrefixAccount } from '../index/prefix-usage.ts'
import { pairBytes } from '../index/row-sizes.ts'
import { keyValueSize } from '../rows/key-value.ts'

export interface PrefixCost {
  readonly account: PrefixAccount
  /** The `rowBytes` of the new row, to within a few bytes. */
  readonly bytes: number
  /** The size of the key's older values and tombstones; undefined if it is not in the index. */
  readonly historyBytes: number | undefined
}

/** See `MvccStore.prefixCostOf`. @param main the revision that the put would get */
export function prefixCostOf(
  put: etcdserverpb.PutRequest,
  index: KeyIndex,
  main: number,
): PrefixCost | undefined {
  const { key, value, lease, ignoreValue } = put
  const id = index.find(key)
  const account = id === 0 ? index.usage?.forNewKey(key, 0, key.length) : index.usage?.of(id)
  if (account === undefined) return undefined
  const bytes = pairBytes(keyValueSize(key.length, main, main, main, value.length, lease))
  if (id === 0) return { account, bytes, historyBytes: undefined }
  const liveBytes = index.liveBytesOf(id)
  return {
    account,
    bytes: ignoreValue ? Math.max(bytes, liveBytes) : bytes,
    historyBytes: index.chargedBytes(id) - liveBytes,
  }
}
