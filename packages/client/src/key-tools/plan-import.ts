import type { mvccpb } from '@etcd-ts/api'
import { prefix } from '../etcd/keys.ts'
import { batchesOf } from '../history/batches.ts'
import { isAsWanted } from '../history/write-edits.ts'
import type { FileEntry } from './file-format.ts'
import { entriesOf, type KeyFile } from './key-file.ts'
import { pagesOf, wireRange } from './pages.ts'
import {
  foundBy,
  getOperation,
  halvesOf,
  isDenied,
  isTooLarge,
  repeatableTxn,
  type Target,
} from '../history/requests.ts'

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
  /** A key is not written if its lease has `expired`, or if reading it is `denied`. */
  readonly type: 'created' | 'changed' | 'deleted' | 'expired' | 'denied'
  readonly key: Uint8Array
  /** Undefined for a deletion. */
  readonly wanted: FileEntry | undefined
  /** At the plan's revision. For a deletion, it has no value. */
  readonly stored: mvccpb.KeyValue | undefined
  /** Whether the key was modified after the export. Known only in the cluster that the file came from. */
  readonly isNewer: boolean
  /** The revision that `wanted` was exported at, if that was from this cluster. */
  readonly exportRevision?: number | undefined
}

export interface PlanPart<Item = Change> {
  /** As many as fit into one transaction. */
  readonly changes: readonly Item[]
  /** The number of the file's keys up to and including this part. */
  readonly done: number
}

/** The cluster's current revision, from a key of the file that the user may read. @throws ApiError, RpcError */
export async function planRevision(target: Target, file: KeyFile): Promise<number> {
  async function* keys(): AsyncGenerator<Uint8Array> {
    yield wireRange(prefix(file.lowest?.key ?? file.prefix ?? '')).key
    for await (const entries of entriesOf(file)) yield* entries.map(({ key }) => key)
  }
  let denial: unknown
  for await (const key of keys()) {
    try {
      return await currentRevision(target, key)
    } catch (error) {
      if (!isDenied(error)) throw error
      denial = error
    }
  }
  throw denial
}

export async function currentRevision(target: Target, key: Uint8Array): Promise<number> {
  // An empty transaction would not do: it is serializable, so a member that is behind responds with its own revision.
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
  const { target, file, revision } = plan
  const reads = await readKeys(
    target,
    entries.map(({ key }) => ({ key, revision })),
  )
  const expired = await expiredLeases(target, entries)
  return entries.flatMap((wanted, i): Change | [] => {
    const { key } = wanted
    if (reads[i] === undefined) return { type: 'denied', key, wanted, stored: undefined, isNewer: false }
    const { stored, clusterId } = reads[i]
    if (isAsWanted(stored, wanted)) return []
    const type = expired.has(wanted.lease) ? 'expired' : stored ? 'changed' : 'created'
    const exportRevision = clusterId === file.clusterId ? (wanted.modRevision ?? file.revision) : undefined
    const isNewer = type === 'changed' && stored!.modRevision > (exportRevision ?? Infinity)
    return { type, key, wanted, stored, isNewer, exportRevision }
  })
}

/** Reads a batch of keys. @returns undefined for each that the user may not read @throws EtcdError */
export async function readKeys(
  target: Target,
  keys: readonly { readonly key: Uint8Array; readonly revision: number }[],
): Promise<({ readonly stored: Change['stored']; readonly clusterId: bigint } | undefined)[]> {
  if (keys.length === 0) return []
  try {
    const success = keys.map(({ key, revision }) => getOperation(key, BigInt(revision)))
    const { header, responses } = await repeatableTxn(target, { success })
    return responses.map((response) => ({ stored: foundBy(response), clusterId: header!.clusterId }))
  } catch (error) {
    if (keys.length > 1 && (isTooLarge(error) || isDenied(error)))
      return (await Promise.all(halvesOf(keys).map((half) => readKeys(target, half)))).flat()
    if (isDenied(error)) return [undefined]
    throw error
  }
}

async function expiredLeases(target: Target, entries: readonly FileEntry[]): Promise<ReadonlySet<bigint>> {
  const ids = [...new Set(entries.map(({ lease }) => lease).filter((id) => id !== 0n))]
  const found = await Promise.all(
    ids.map((ID) => target(({ lease }, options) => lease.timeToLive({ ID }, options))),
  )
  return new Set(ids.filter((_, i) => found[i]!.TTL < 0))
}
