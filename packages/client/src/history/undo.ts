import type { KvClient } from '../core/services/kv.ts'
import type { LeaseClient } from '../core/lease/lease-client.ts'
import type { EtcdError } from '../etcd/errors.ts'
import { batchesOf } from './batches.ts'
import type { KeyChange } from './changes-between.ts'
import { isDenied, type Target } from './requests.ts'
import { type Skip, writeEdits, WriteError } from './write-edits.ts'

type UndoTarget = Target<Parameters<typeof undoChanges>[0]>

/** The key counts that `undoChanges` returns. */
export interface UndoResult {
  /** Keys that were restored. */
  readonly restored: number
  /** Keys that were skipped because they had changed since the comparison. */
  readonly refused: number
  /** Keys that were skipped because their former lease no longer exists, so they would have expired anyway. */
  readonly expired: number
}

/**
 * Restores keys to their `before` state, in transactions of up to 128 keys. A key that no longer has its `after`
 * revision is skipped.
 *
 * @throws ApiError or RpcError. If a key is denied or too large, that is thrown after the others have been restored.
 */
export async function undoChanges(
  { kv, lease }: { readonly kv: Pick<KvClient, 'txn'>; readonly lease: Pick<LeaseClient, 'list'> },
  changes: AsyncIterable<KeyChange> | Iterable<KeyChange>,
): Promise<UndoResult> {
  const undone = { restored: 0, refused: 0, expired: 0 }
  let failure: EtcdError | undefined
  try {
    await restoreKeys(
      (send) => send({ kv, lease }),
      changes,
      (_, result, rejection) => {
        if (result === 'denied' || result === 'tooLarge') failure ??= rejection
        else undone[result === 'conflict' ? 'refused' : result]++
      },
    )
  } catch (error) {
    if (!(error instanceof WriteError)) throw error
    failure = error.cause
  }
  if (failure) throw failure.cause
  return undone
}

/** `undoChanges` with the result of each key. @throws WriteError, ApiError, RpcError */
export async function restoreKeys(
  target: UndoTarget,
  changes: AsyncIterable<KeyChange> | Iterable<KeyChange>,
  onResult: (key: Uint8Array, result: 'restored' | Skip, rejection?: EtcdError) => void,
): Promise<void> {
  const isExpired = expiryCheck(target)
  async function* edits() {
    for await (const { key, before, after } of changes) {
      if (before?.lease && (await isExpired(before.lease))) onResult(key, 'expired')
      else yield [{ key, value: before?.value ?? new Uint8Array(), wanted: before, stored: after }]
    }
  }
  for await (const batch of batchesOf(edits())) {
    await writeEdits(target, batch, ({ key }, result, rejection) =>
      onResult(key, result === 'written' || result === 'found' ? 'restored' : result, rejection),
    )
  }
}

/**
 * Tells which leases are known not to exist. Listing them needs permission to read every leased key in the store.
 * Without it, an expired lease shows only when the member rejects the write.
 */
export function expiryCheck(target: UndoTarget): (leaseId: bigint) => Promise<boolean> {
  let live: Promise<ReadonlySet<bigint> | undefined> | undefined
  return async (leaseId) => {
    live ??= target(({ lease }, options) => lease.list(options)).then(
      ({ leases }) => new Set(leases.map(({ ID }) => ID)),
      (error: unknown) => {
        if (!isDenied(error)) throw error
        return undefined
      },
    )
    return (await live)?.has(leaseId) === false
  }
}
