/** Adds to a plan what its reviewer needs, and its writes do not. */
import type { EtcdError } from '../etcd/errors.ts'
import { type Change, type Plan, planImport, type PlanPart, readKeys } from './plan-import.ts'

export interface PreviewedChange extends Change {
  /** Set if a key to create was deleted after the export. `possibly`: the history that would tell is compacted. */
  readonly wasDeleted?: 'certainly' | 'possibly'
}

/** Like `planImport`, and the keys to delete have their leases. @throws EtcdError, ApiError, RpcError */
export async function* previewImport(plan: Plan): AsyncGenerator<PlanPart<PreviewedChange>, void, undefined> {
  for await (const { changes, done } of planImport(plan))
    yield {
      changes: await (changes[0]?.type === 'deleted' ? withLeases : withDeletions)(plan, changes),
      done,
    }
}

/** The keys to delete come from a keys-only range, which need not return leases. */
async function withLeases({ target, revision }: Plan, changes: readonly Change[]): Promise<Change[]> {
  const reads = await readKeys(
    target,
    changes.map(({ key }) => ({ key, revision })),
  )
  return changes.map((change, i) => ({ ...change, stored: reads[i]?.stored }))
}

/** A key that only the file has was either added to the file or deleted from the store. */
async function withDeletions(plan: Plan, changes: readonly Change[]): Promise<PreviewedChange[]> {
  const missing = changes.filter(
    ({ type, exportRevision }) => type === 'created' && exportRevision && exportRevision < plan.revision,
  )
  const reads = await readKeys(
    plan.target,
    missing.map(({ key, exportRevision }) => ({ key, revision: exportRevision! })),
  ).catch((error: unknown) => {
    if ((error as EtcdError).reason !== 'compacted') throw error
  })
  const deleted = new Set(missing.filter((_, i) => !reads || reads[i]?.stored))
  const wasDeleted = reads ? 'certainly' : 'possibly'
  return changes.map((change) => (deleted.has(change) ? { ...change, wasDeleted } : change))
}
