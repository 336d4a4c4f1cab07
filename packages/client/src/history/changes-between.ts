import { compareBytes, type mvccpb } from '@etcd-ts/api'
import type { KvClient } from '../core/services/kv.ts'
import { type KeyRange, keyValuesAt } from './key-values-at.ts'

/** A key whose value or lease differs between two revisions. */
export interface KeyChange {
  readonly key: Uint8Array
  /** The key at the first revision; undefined if it did not exist. */
  readonly before: mvccpb.KeyValue | undefined
  /** The key at the second revision; undefined if it did not exist. */
  readonly after: mvccpb.KeyValue | undefined
}

/** The two revisions to compare. */
export interface Revisions {
  /** The first revision. */
  readonly from: bigint
  /** The second revision. Default: the current one. */
  readonly to?: bigint
}

/**
 * Yields the keys of a range that differ between two revisions, in key order. Both revisions are read page by page,
 * so the range may be large.
 *
 * @throws ApiError `compacted` or `futureRevision` if a revision cannot be read
 */
export async function* changesBetween(
  kv: Pick<KvClient, 'range'>,
  range: KeyRange,
  { from, to = 0n }: Revisions,
): AsyncGenerator<KeyChange, void, undefined> {
  const [old, current] = [keyValuesAt(kv, range, from), keyValuesAt(kv, range, to)]
  let [before, after] = [await nextOf(old), await nextOf(current)]
  while (before !== undefined || after !== undefined) {
    const order = before === undefined ? 1 : after === undefined ? -1 : compareBytes(before.key, after.key)
    const pair = { before: order <= 0 ? before : undefined, after: order >= 0 ? after : undefined }
    if (!isSame(pair.before, pair.after)) yield { key: (pair.before ?? pair.after)!.key, ...pair }
    if (order <= 0) before = await nextOf(old)
    if (order >= 0) after = await nextOf(current)
  }
}

function isSame(a: mvccpb.KeyValue | undefined, b: mvccpb.KeyValue | undefined): boolean {
  if (a === undefined || b === undefined) return false
  return a.modRevision === b.modRevision || (a.lease === b.lease && compareBytes(a.value, b.value) === 0)
}

async function nextOf(pairs: AsyncGenerator<mvccpb.KeyValue, void>): Promise<mvccpb.KeyValue | undefined> {
  const { done, value } = await pairs.next()
  return done === true ? undefined : value
}
