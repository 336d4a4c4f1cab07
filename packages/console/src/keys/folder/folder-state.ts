import { changesBetween, type KeyChange, prefix, type Undone, undoChanges } from '@etcd-ts/client/web'
import { ask } from '../../session/session.ts'
import { wireRange } from '../steps/wire-range.ts'

export interface FolderState {
  readonly keys: number
  /** Of the store, when they were counted. */
  readonly revision: number
}

/** Counts the keys that begin with `path`. */
export async function readFolder(path: string): Promise<FolderState> {
  const { results, revision } = await ask((etcd) => etcd.txn({ do: [{ count: prefix(path) }] }))
  return { keys: results[0], revision }
}

/**
 * Deletes the keys that begin with `path`, unless one of them was changed after `revision`.
 *
 * @returns the revision of the deletion; undefined when nothing was deleted
 */
export async function deleteFolder(path: string, revision: number): Promise<number | undefined> {
  const keys = prefix(path)
  const answer = await ask((etcd) =>
    etcd.txn({ if: [{ key: keys, below: { revision: revision + 1 } }], do: [{ delete: keys }] }),
  )
  return answer.succeeded ? answer.revision : undefined
}

/** Finds what differs below `path` from an earlier revision, until `limit` keys have been found or `signal` ends it. */
export function findChanges(
  path: string,
  from: number,
  { limit, signal }: { readonly limit: number; readonly signal: AbortSignal },
  onChanges: (changes: readonly KeyChange[]) => void,
): Promise<void> {
  return ask(async (_, { core }) => {
    const kv: Parameters<typeof changesBetween>[0] = {
      range: (request) => core.kv.range(request, { signal }),
    }
    const changes: KeyChange[] = []
    try {
      for await (const change of changesBetween(kv, wireRange(prefix(path)), revisions(from, undefined))) {
        changes.push(change)
        onChanges([...changes])
        if (changes.length === limit) return
      }
    } catch (error) {
      if (!signal.aborted) throw error
    }
  })
}

/** Puts all keys below `path` back as they were at `from`, but none that has changed since `to`. @param to default: now */
export function goBack(path: string, from: number, to?: number): Promise<Undone> {
  return ask((_, { core }) =>
    undoChanges(core, changesBetween(core.kv, wireRange(prefix(path)), revisions(from, to))),
  )
}

function revisions(from: number, to: number | undefined): { readonly from: bigint; readonly to?: bigint } {
  return { from: BigInt(from), ...(to !== undefined && { to: BigInt(to) }) }
}
