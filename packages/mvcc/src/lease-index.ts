/**
 * The part of the lessor that the store needs. A key has at most one lease. The store remembers the lease of each key, and the
 * lessor remembers the keys of each lease.
 */
export interface LeaseIndex {
  has(leaseId: bigint): boolean
  /** Attaches `key` to the lease, which exists. The bytes are valid only during the call. */
  attach(leaseId: bigint, key: Uint8Array): void
  /** Detaches `key` from the lease, unless `detachRange` has done that. The bytes are valid only during the call. */
  detach(leaseId: bigint, key: Uint8Array): void
  /**
   * Detaches all keys of `[from, to)` from the lease. Without it, a large deletion has to detach them one by one.
   *
   * @param to one zero byte for no upper end
   */
  detachRange?(leaseId: bigint, from: Uint8Array, to: Uint8Array): void
}

/** A lease index without leases. */
export const noLeases: LeaseIndex = {
  has: () => false,
  attach: () => undefined,
  detach: () => undefined,
}
