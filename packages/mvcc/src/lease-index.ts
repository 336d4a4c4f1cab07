import type { Borrowed } from '@etcd-ts/platform'

/** The store records each key's lease, of which it has at most one, and the lessor each lease's keys. */
export interface LeaseIndex {
  has(leaseId: bigint): boolean
  /** Attaches `key` to an existing lease. */
  attach(leaseId: bigint, key: Borrowed): void
  /** Detaches `key`, if `detachRange` has not already. */
  detach(leaseId: bigint, key: Borrowed): void
  /**
   * Detaches all keys of `[from, to)`; a single zero byte as `to` means no upper bound. If this is missing, a large
   * deletion detaches its keys one by one.
   */
  detachRange?(leaseId: bigint, from: Uint8Array, to: Uint8Array): void
}

export const noLeases: LeaseIndex = {
  has: () => false,
  attach: () => undefined,
  detach: () => undefined,
}
