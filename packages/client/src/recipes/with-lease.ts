import type { Limits } from '../etcd/calls.ts'
import type { AcquireOptions } from '../etcd/acquire.ts'
import { EtcdError } from '../etcd/errors.ts'
import { isLasting, isOversized } from '../etcd/lasting-error.ts'
import type { Lease } from '../etcd/lease.ts'
import type { Store } from '../etcd/store.ts'
import { withAnySignal } from '../core/async.ts'

/**
 * Runs `work` with a dedicated lease. If the lease is lost or a write has an unknown outcome, starts again with a new
 * lease. Revoking the old one removes whatever the earlier attempt wrote.
 *
 * @param work receives limits for its calls, whose signal aborts when the lease is lost
 * @param onCancel runs in the background after a cancellation or timeout, before the lease is revoked
 */
export function withLease<Read, Written, Result>(
  store: Store<Read, Written>,
  { ttl = 10, signal, timeoutMs }: AcquireOptions,
  work: (lease: Lease, limits: Limits) => Promise<Result>,
  onCancel?: (lease: Lease) => Promise<void>,
): Promise<Result> {
  return store.within({ signal, timeoutMs }, async (signal) => {
    for (let limits: Limits = { signal, timeoutMs }; ; limits = { signal, timeoutMs: Infinity }) {
      const lease = await store.lease(ttl, limits)
      try {
        return await withAnySignal([signal, lease.signal], (signal) => {
          return work(lease, { signal, timeoutMs: Infinity })
        })
      } catch (error) {
        const startsAgain = !signal.aborted && (isInDoubt(error) || lease.signal.aborted)
        // Best effort: if no member is reachable, the lease expires.
        const revoke = (): Promise<void> => lease.revoke().catch(() => undefined)
        void (signal.aborted && onCancel !== undefined ? onCancel(lease).then(revoke, revoke) : revoke())
        if (!startsAgain) throw error
        // The old keys must be gone first, or a barrier would count this process twice.
        await lease.revoke({ signal, timeoutMs: Infinity })
      }
    }
  })
}

/** Whether a write or its lease may be missing, for a reason that another attempt need not meet again. */
function isInDoubt(error: unknown): boolean {
  if (!(error instanceof EtcdError) || isLasting(error) || isOversized(error)) return false
  return error.outcome === 'unknown' || error.reason === 'leaseNotFound'
}
