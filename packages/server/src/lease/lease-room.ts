import { getHeapStatistics } from 'node:v8'

/** What a lease without keys takes on the heap. */
const LEASE_BYTES = 256
/** A `Map` holds twice as many, and throws beyond that. */
const LEASES_MAX = 2 ** 23

const leasesMax = Math.min(LEASES_MAX, Math.floor(getHeapStatistics().heap_size_limit / 4 / LEASE_BYTES))

/**
 * Checks a grant before it is proposed. A lease takes several times as much of the heap as of the database, so the quota would
 * let clients grant more of them than a member can load again.
 *
 * @param leases how many there are
 * @throws Error if they take a quarter of the heap
 */
export function checkLeaseRoom(leases: number): void {
  if (leases < leasesMax) return
  throw new Error(
    `etcdserver: too many leases: this member has room for ${leasesMax}; ` +
      'revoke some, or give all members more with NODE_OPTIONS=--max-old-space-size=MIB',
  )
}
