import { getHeapStatistics } from 'node:v8'
import { Code, GrpcError } from '@etcd-ts/grpc'

/** Heap size of a lease without keys. */
const LEASE_BYTES = 256
/** Half the maximum size of a `Map`, beyond which it throws. */
const LEASES_MAX = 2 ** 23

const leasesMax = Math.min(LEASES_MAX, Math.floor(getHeapStatistics().heap_size_limit / 4 / LEASE_BYTES))

/**
 * Checks a grant before it is proposed. A lease takes several times more heap than database space, so the quota alone
 * would let clients grant more leases than a member can load on restart.
 *
 * @param leases the current number of leases
 * @throws GrpcError if they occupy a quarter of the heap
 */
export function checkLeaseLimit(leases: number): void {
  if (leases < leasesMax) return
  throw new GrpcError(
    Code.Unknown,
    `etcdserver: too many leases: this member has room for ${leasesMax}; ` +
      'revoke some, or give all members more with NODE_OPTIONS=--max-old-space-size=MIB',
  )
}
