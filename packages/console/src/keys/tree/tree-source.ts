import { readChildren, wireRange } from '@etcd-ts/client/key-tools'
import { type Keys, prefix } from '@etcd-ts/client/web'
import { type RangeSet, within } from '../../access/access.ts'
import { request } from '../../session/session.ts'
import type { TreeSource } from './key-tree.ts'
import { mayBeStale } from '../staleness.ts'

/** Stays below the default `--max-txn-ops` of 128. */
const COUNTS_MAX = 100

/** A tree source that requests only the ranges that the user can read. */
export function sourceWithin(ranges: RangeSet): Required<TreeSource> {
  const read = async (keys: Keys, limit: number): Promise<string[]> => {
    const found: string[] = []
    for (const part of within(ranges, keys)) {
      const options = {
        keysOnly: true,
        limit: limit - found.length,
        serializable: mayBeStale.peek(),
      } as const
      const entries = await request((etcd) => etcd.list(part, options).all())
      found.push(...entries.map(({ key }) => key))
      if (found.length === limit) break
    }
    return found
  }
  return {
    children: (folder, part) => readChildren(read, folder, part),
    count: async (paths) => {
      const parts = paths.flatMap((path, i) => within(ranges, prefix(path)).map((keys) => ({ i, keys })))
      const counts = paths.map(() => 0)
      for (let at = 0; at < parts.length; at += COUNTS_MAX) {
        const some = parts.slice(at, at + COUNTS_MAX)
        const results = await countAll(some.map(({ keys }) => keys))
        for (const [j, { i }] of some.entries()) counts[i]! += results[j]!
      }
      return counts
    },
  }
}

async function countAll(ranges: readonly Keys[]): Promise<readonly number[]> {
  if (mayBeStale.peek()) {
    // The transactions of `Etcd` require a leader.
    const success = ranges.map((keys) => ({
      request: {
        case: 'requestRange',
        value: { ...wireRange(keys), countOnly: true, serializable: true },
      } as const,
    }))
    const { responses } = await request((_, { core }) => core.kv.txn({ success }))
    return responses.map(({ response }) => (response?.case === 'responseRange' ? response.value.count : 0))
  }
  const { results } = await request((etcd) => etcd.txn({ do: ranges.map((count) => ({ count })) }))
  return results
}
