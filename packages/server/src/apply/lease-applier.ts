import { ApiError, type etcdserverpb } from '@etcd-ts/api'
import type { Requester } from '@etcd-ts/auth'
import type { Lease, Lessor } from '@etcd-ts/lease'
import type { MvccStore } from '@etcd-ts/mvcc'
import type { Steps } from '@etcd-ts/platform'
import type { Access } from '../auth/access.ts'
import type { Counters } from '../metrics/index.ts'
import { LEASE_GRANT_COST, type Quota } from '../quota/quota.ts'
import type { Alarms } from './alarms.ts'

export interface LeaseApplierParts {
  readonly access: Pick<Access, 'writeLease'>
  readonly store: MvccStore
  readonly lessor: Lessor
  readonly alarms: Alarms
  readonly quota: Quota
  readonly metrics: Counters
}

/** To sort a key of a lease and to find it takes as long as to look at so many keys. */
const KEYS_SEEN_PER_LEASED = 16

/** Applies entries about leases. */
export class LeaseApplier {
  readonly #parts: LeaseApplierParts

  constructor(parts: LeaseApplierParts) {
    this.#parts = parts
  }

  /** @throws ApiError */
  grant({ ID, TTL }: etcdserverpb.LeaseGrantRequest): Lease {
    const { lessor, alarms, quota, metrics } = this.#parts
    alarms.checkWrite(LEASE_GRANT_COST)
    const fits = quota.allows(LEASE_GRANT_COST)
    const lease = lessor.grant(ID, TTL)
    metrics.lease.granted++
    metrics.lease.ttlSeconds.observe(lease.ttl)
    if (!fits) throw new ApiError('noSpace')
    return lease
  }

  /** Ends a lease, and deletes its keys. @throws ApiError */
  *revoke(leaseId: bigint, requester: Requester | undefined): Steps<void> {
    const { access, lessor, alarms, metrics } = this.#parts
    access.writeLease(requester, leaseId)
    alarms.checkWrite(0)
    yield* this.#deleteKeysOf(leaseId)
    lessor.revoke(leaseId)
    metrics.lease.revoked++
  }

  /** Both ways have the same result: where most keys are those of the lease, it takes less time to look at all of them in order. */
  *#deleteKeysOf(leaseId: bigint): Steps<void> {
    const { lessor, store } = this.#parts
    const lease = lessor.find(leaseId)
    const span = lease?.span()
    const keysToSee = (lease?.keyCount ?? 0) * KEYS_SEEN_PER_LEASED
    if (span === undefined || keysToSee < store.keyCount) {
      yield* store.deleteKeysInSteps(yield* lessor.keysInSteps(leaseId))
      return
    }
    const from = Buffer.from(span.first, 'latin1')
    yield* store.deleteLeasedInSteps(leaseId, from, Buffer.from(`${span.last}\0`, 'latin1'))
  }

  checkpoint({ checkpoints }: etcdserverpb.LeaseCheckpointRequest): void {
    for (const { ID, remainingTTL } of checkpoints)
      this.#parts.lessor.checkpoint({ id: ID, remainingSeconds: Number(remainingTTL) })
  }
}
