import { etcdserverpb } from '@etcd-ts/api'
import type { KvClient } from '../core/services/kv.ts'
import type { LeaseClient } from '../core/lease/lease-client.ts'
import type { KeyChange } from './changes-between.ts'

const { CompareResult, CompareTarget } = etcdserverpb

/** Below the default of `--max-txn-ops`, 128. */
const CHANGES_MAX = 100
/** Below the default of `--max-request-bytes`, 1.5 MiB. */
const BYTES_MAX = 1024 * 1024

/** The key counts that `undoChanges` returns. */
export interface UndoResult {
  /** Keys that were restored. */
  readonly restored: number
  /** Keys that were skipped because a key in the same transaction had changed since the comparison. */
  readonly refused: number
  /** Keys that were skipped because their former lease no longer exists, so they would have expired anyway. */
  readonly expired: number
}

/**
 * Restores keys to their `before` state, in transactions of up to 100 keys. A transaction writes nothing if any of
 * its keys no longer has its `after` revision.
 *
 * @throws ApiError or RpcError
 */
export async function undoChanges(
  { kv, lease }: { readonly kv: Pick<KvClient, 'txn'>; readonly lease: Pick<LeaseClient, 'list'> },
  changes: AsyncIterable<KeyChange> | Iterable<KeyChange>,
): Promise<UndoResult> {
  const undone = { restored: 0, refused: 0, expired: 0 }
  let leases: ReadonlySet<bigint> | undefined
  let batch: KeyChange[] = []
  let bytes = 0
  const flush = async (): Promise<void> => {
    if (batch.length === 0) return
    const { succeeded } = await kv.txn({ compare: batch.map(unchanged), success: batch.map(restored) })
    undone[succeeded ? 'restored' : 'refused'] += batch.length
    batch = []
    bytes = 0
  }
  for await (const change of changes) {
    const { before } = change
    if (before !== undefined && before.lease !== 0n) {
      leases ??= new Set((await lease.list()).leases.map(({ ID }) => ID))
      if (!leases.has(before.lease)) {
        undone.expired++
        continue
      }
    }
    const size = 2 * change.key.length + (before?.value.length ?? 0)
    if (batch.length === CHANGES_MAX || bytes + size > BYTES_MAX) await flush()
    batch.push(change)
    bytes += size
  }
  await flush()
  return undone
}

/** A compare that holds while the key is in its `after` state. A missing key has mod revision 0. */
function unchanged({ key, after }: KeyChange): etcdserverpb.CompareInit {
  return {
    key,
    target: CompareTarget.MOD,
    result: CompareResult.EQUAL,
    targetUnion: { case: 'modRevision', value: BigInt(after?.modRevision ?? 0) },
  }
}

function restored({ key, before }: KeyChange): etcdserverpb.RequestOpInit {
  return before === undefined
    ? { request: { case: 'requestDeleteRange', value: { key } } }
    : { request: { case: 'requestPut', value: { key, value: before.value, lease: before.lease } } }
}
