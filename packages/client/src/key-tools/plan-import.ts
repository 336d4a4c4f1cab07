import { compareBytes, type mvccpb } from '@etcd-ts/api'
import { prefix } from '../etcd/keys.ts'
import type { FileEntry } from './file-format.ts'
import { batchesOf, entriesOf, type KeyFile } from './key-file.ts'
import { pagesOf, wireRange } from './pages.ts'
import { foundBy, getOperation, halvesOf, isTooLarge, repeatableTxn, type Target } from './requests.ts'

/** Determines the changes of an import, so that they can be computed again instead of being kept in memory. */
export interface Plan {
  readonly target: Target
  readonly file: KeyFile
  /** The revision that the file is compared with. */
  readonly revision: number
  /** Deletes the keys under the file's prefix, if it has one, that the file lacks. */
  readonly prunes: boolean
}

/** A key that differs between the file and the store. */
export interface Change {
  /** `expired`: its lease does not exist, so it is not written. */
  readonly type: 'created' | 'changed' | 'deleted' | 'expired'
  readonly key: Uint8Array
  /** Undefined for a deletion. */
  readonly wanted: FileEntry | undefined
  /** At the plan's revision. For a deletion, it has no value. */
  readonly stored: mvccpb.KeyValue | undefined
  /** Whether the key was modified after the export. Known only in the cluster that the file came from. */
  readonly isNewer: boolean
}

export interface PlanPart {
  /** As many as fit into one transaction. */
  readonly changes: readonly Change[]
  /** The number of the file's keys up to and including this part. */
  readonly done: number
}

/** The cluster's current revision. It reads a key that the import needs permission for anyway. @throws ApiError, RpcError */
export async function planRevision(target: Target, file: KeyFile): Promise<number> {
  // An empty transaction would not do: it is serializable, so a member that is behind responds with its own revision.
  const { key } = wireRange(prefix(file.lowest?.key ?? file.prefix ?? ''))
  return (await target(({ kv }, options) => kv.range({ key, countOnly: true }, options))).header!.revision
}

/** Yields the changes in the order of the file, and then the deletions. @throws EtcdError, ApiError, RpcError */
export async function* planImport(plan: Plan): AsyncGenerator<PlanPart, void, undefined> {
  const { target, file, revision } = plan
  let done = 0
  for await (const entries of batchesOf(entriesOf(file)))
    yield { changes: await compare(plan, entries), done: (done += entries.length) }
  if (!plan.prunes || file.prefix === undefined) return
  const isOrigin = (await repeatableTxn(target, {})).header!.clusterId === file.clusterId
  for await (const batch of batchesOf(pagesOf(target, prefix(file.prefix), { keysOnly: true, revision }))) {
    const changes = batch
      .filter(({ key }) => !file.keys.has(key))
      .map((stored): Change => {
        const isNewer = isOrigin && stored.modRevision > file.revision!
        return { type: 'deleted', key: stored.key, wanted: undefined, stored, isNewer }
      })
    yield { changes, done }
  }
}

export async function compare(plan: Plan, entries: readonly FileEntry[]): Promise<Change[]> {
  const { target, file } = plan
  const revision = BigInt(plan.revision)
  const success = entries.map(({ key }) => getOperation(key, revision))
  const response = await repeatableTxn(target, { success }).catch((error: unknown) => {
    if (entries.length === 1 || !isTooLarge(error)) throw error
  })
  if (response === undefined)
    return (await Promise.all(halvesOf(entries).map((half) => compare(plan, half)))).flat()
  const isOrigin = response.header!.clusterId === file.clusterId
  const expired = await expiredLeases(target, entries)
  const changes: Change[] = []
  for (const [i, wanted] of entries.entries()) {
    const stored = foundBy(response.responses[i]!)
    if (isAsWanted(stored, wanted)) continue
    const type = expired.has(wanted.lease) ? 'expired' : stored ? 'changed' : 'created'
    const isNewer =
      type === 'changed' && isOrigin && stored!.modRevision > (wanted.modRevision ?? file.revision!)
    changes.push({ type, key: wanted.key, wanted, stored, isNewer })
  }
  return changes
}

export function isAsWanted(stored: Change['stored'], wanted: Change['wanted']): boolean {
  if (stored === undefined || wanted === undefined) return stored === wanted
  return stored.lease === wanted.lease && compareBytes(stored.value, wanted.value) === 0
}

async function expiredLeases(target: Target, entries: readonly FileEntry[]): Promise<ReadonlySet<bigint>> {
  const ids = [...new Set(entries.map(({ lease }) => lease).filter((id) => id !== 0n))]
  const found = await Promise.all(
    ids.map((ID) => target(({ lease }, options) => lease.timeToLive({ ID }, options))),
  )
  return new Set(ids.filter((_, i) => found[i]!.TTL < 0))
}
