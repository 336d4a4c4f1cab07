/** Formats a lease ID like Go's `%016x`. */
export function hexLease(id: bigint): string {
  return id < 0n ? `-${(-id).toString(16).padStart(15, '0')}` : id.toString(16).padStart(16, '0')
}
