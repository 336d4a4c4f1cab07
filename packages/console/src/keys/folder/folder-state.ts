import { restoreKeys, wireRange, WriteError } from '@etcd-ts/client/key-tools'
import { changesBetween, type KeyChange, prefix } from '@etcd-ts/client/web'
import { request } from '../../session/session.ts'
import { failureText } from '../../words/failure.ts'
import { words } from '../../words/words.ts'
import { target } from '../target.ts'
import { mayBeStale } from '../staleness.ts'

export interface FolderState {
  readonly keys: number
  readonly revision: number
}

export async function readFolder(path: string): Promise<FolderState> {
  const { results, revision } = await request((etcd) => etcd.txn({ do: [{ count: prefix(path) }] }))
  return { keys: results[0], revision }
}

/**
 * Deletes the keys with the prefix `path`, unless one of them was modified after `revision`.
 *
 * @returns the revision of the deletion, or undefined if the comparison failed
 */
export async function deleteFolder(path: string, revision: number): Promise<number | undefined> {
  const keys = prefix(path)
  const response = await request((etcd) =>
    etcd.txn({ if: [{ key: keys, below: { revision: revision + 1 } }], do: [{ delete: keys }] }),
  )
  return response.succeeded ? response.revision : undefined
}

/** Compares the keys under `path` with the revision `from`. Stops after `limit` differences or when `signal` aborts. */
export function findChanges(
  path: string,
  from: number,
  { limit, signal }: { readonly limit: number; readonly signal: AbortSignal },
  onChanges: (changes: readonly KeyChange[]) => void,
): Promise<void> {
  return request(async (_, { core }) => {
    const kv: Parameters<typeof changesBetween>[0] = {
      range: (request) => core.kv.range({ ...request, serializable: mayBeStale.peek() }, { signal }),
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

/**
 * Reverts the keys under `path` to the revision `from`, skipping those modified after `to`.
 *
 * @param to default: the current revision
 * @returns a text that says what was done, as does the message of an error
 */
export async function revertFolder(path: string, from: number, to?: number): Promise<string> {
  const changes = changesBetween(
    { range: (range) => target(({ kv }) => kv.range(range)) },
    wireRange(prefix(path)),
    revisions(from, to),
  )
  let [restored, skipped] = [0, 0]
  try {
    await restoreKeys(target, changes, (_, result) => (result === 'restored' ? restored++ : skipped++))
    return words.restoredKeys(restored, skipped)
  } catch (error) {
    const isWrite = error instanceof WriteError
    if (!isWrite && restored === 0) throw error
    const stopped = words.undoStopped(isWrite && error.cause.outcome === 'unknown' ? error.edits.length : 0)
    const why = failureText(isWrite ? error.cause : error)
    const isFull = isWrite && error.cause.reason === 'prefixQuotaExceeded'
    const caution = isFull ? ` ${words.keepHistory(from)}` : ''
    throw new Error(`${words.restoredKeys(restored, skipped)} ${stopped} ${why}${caution}`, { cause: error })
  }
}

function revisions(from: number, to: number | undefined): { readonly from: bigint; readonly to?: bigint } {
  return { from: BigInt(from), ...(to !== undefined && { to: BigInt(to) }) }
}
