import type { etcdserverpb } from '@etcd-ts/api'
import type { Requester } from '@etcd-ts/auth'
import type { Lease, Lessor } from '@etcd-ts/lease'
import type { MvccStore } from '@etcd-ts/mvcc'
import type { Task } from '@etcd-ts/platform'
import type { Access } from '../auth/access.ts'
import type { Counters } from '../../common/metrics/index.ts'
import type { Alarms } from './alarms.ts'

export interface LeaseApplierParts {
  readonly access: Pick<Access, 'revokeLease'>
  readonly store: MvccStore
  readonly lessor: Lessor
  readonly alarms: Alarms
  readonly metrics: Counters
}

/** Looking up one key by name costs about as much as scanning this many. */
const KEYS_SEEN_PER_LEASED = 16

export class LeaseApplier {
  readonly #parts: LeaseApplierParts

  constructor(parts: LeaseApplierParts) {
    this.#parts = parts
  }

  grant({ ID, TTL }: etcdserverpb.LeaseGrantRequest): Lease {
    const { lessor, metrics } = this.#parts
    const lease = lessor.grant(ID, TTL)
    metrics.lease.granted++
    metrics.lease.ttlSeconds.observe(lease.ttl)
    return lease
  }

  /** Revokes a lease and deletes its keys. @throws ApiError */
  *revoke(leaseId: bigint, requester: Requester | undefined): Task<void> {
    const { access, lessor, alarms, metrics } = this.#parts
    access.revokeLease(requester, leaseId)
    alarms.checkWrite(0)
    const keyCount = lessor.find(leaseId)?.keyCount ?? 0
    yield* this.#deleteKeysOf(leaseId)
    lessor.revoke(leaseId)
    metrics.lease.revoked++
    metrics.mvcc.deletes += keyCount
    if (keyCount > 1) metrics.mvcc.txns++
  }

  /**
   * Deletes the keys by individual lookup, or by scanning from the first to the last. The result is the same; the
   * scan is faster if the lease's keys are dense in that range.
   */
  *#deleteKeysOf(leaseId: bigint): Task<void> {
    const { lessor, store } = this.#parts
    const lease = lessor.find(leaseId)
    const span = lease?.span()
    if (lease === undefined || span === undefined) return
    const from = Buffer.from(span.first, 'latin1')
    const to = Buffer.from(`${span.last}\0`, 'latin1')
    if (lease.keyCount === 1 || store.hasMoreKeys(from, to, lease.keyCount * KEYS_SEEN_PER_LEASED))
      yield* store.deleteKeysInSteps(keysOf(lease))
    else yield* store.deleteLeasedInSteps(leaseId, from, to)
  }

  checkpoint({ checkpoints }: etcdserverpb.LeaseCheckpointRequest): void {
    for (const { ID, remainingTTL } of checkpoints)
      this.#parts.lessor.checkpoint({ id: ID, remainingSeconds: Number(remainingTTL) })
  }
}

function* keysOf(lease: Lease): Iterable<Uint8Array> {
  for (const name of lease.keys()) yield Buffer.from(name, 'latin1')
}
