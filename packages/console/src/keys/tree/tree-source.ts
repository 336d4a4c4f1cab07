import { type Keys, prefix } from '@etcd-ts/client/web'
import { type Reach, within } from '../../rights/rights.ts'
import { ask } from '../../session/session.ts'
import { readChildren } from './children.ts'
import type { TreeSource } from './key-tree.ts'

/** Default of `--max-txn-ops`: 128. */
const COUNTS_MAX = 100

/** What the user of the page may see of the cluster's keys. */
export function sourceWithin(reach: Reach): Required<TreeSource> {
  const read = async (keys: Keys, limit: number): Promise<string[]> => {
    const found: string[] = []
    for (const part of within(reach, keys)) {
      const options = { keysOnly: true, limit: limit - found.length } as const
      const entries = await ask((etcd) => etcd.list(part, options).all())
      found.push(...entries.map(({ key }) => key))
      if (found.length === limit) break
    }
    return found
  }
  return {
    children: (folder, part) => readChildren(read, folder, part),
    count: async (paths) => {
      const parts = paths.flatMap((path, i) => within(reach, prefix(path)).map((keys) => ({ i, keys })))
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

/** How many keys each of the ranges has, in one call. */
async function countAll(ranges: readonly Keys[]): Promise<readonly number[]> {
  const { results } = await ask((etcd) => etcd.txn({ do: ranges.map((count) => ({ count })) }))
  return results
}
