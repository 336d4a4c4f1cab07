import { ApiError, type etcdserverpb } from '@etcd-ts/api'
import type { AuthStore, Requester } from '@etcd-ts/auth'
import type { Lessor } from '@etcd-ts/lease'
import type { Cluster } from '../membership/cluster.ts'
import { isBefore35 } from '../membership/version.ts'

export interface AccessParts {
  readonly authStore: AuthStore
  readonly lessor: Pick<Lessor, 'find'>
  readonly cluster: Pick<Cluster, 'version'>
}

/**
 * The rights that requests for keys and leases need. Everything passes while authentication is off; the checks throw the
 * errors of `AuthStore.checkRead`.
 */
export class Access {
  readonly #parts: AccessParts

  constructor(parts: AccessParts) {
    this.#parts = parts
  }

  /** A put needs the right to write the key, and all keys of its lease, whose end it could cause; `prev_kv`, to read it. */
  put(requester: Requester | undefined, { key, lease, prevKv }: etcdserverpb.PutRequest): void {
    const { authStore } = this.#parts
    if (!authStore.isEnabled) return
    authStore.checkWrite(requester, key)
    if (lease !== 0n) this.writeLease(requester, lease)
    if (prevKv) authStore.checkRead(requester, key)
  }

  deleteRange(
    requester: Requester | undefined,
    { key, rangeEnd, prevKv }: etcdserverpb.DeleteRangeRequest,
  ): void {
    const { authStore } = this.#parts
    authStore.checkWrite(requester, key, rangeEnd)
    if (prevKv) authStore.checkRead(requester, key, rangeEnd)
  }

  /** A txn needs the rights to all compares and operations, nested ones too, whichever branch will run. */
  txn(requester: Requester | undefined, { compare, success, failure }: etcdserverpb.TxnRequest): void {
    const { authStore } = this.#parts
    if (!authStore.isEnabled) return
    for (const { key, rangeEnd } of compare) authStore.checkRead(requester, key, rangeEnd)
    for (const { request } of [...success, ...failure]) {
      if (request?.case === 'requestRange')
        authStore.checkRead(requester, request.value.key, request.value.rangeEnd)
      else if (request?.case === 'requestPut') this.put(requester, request.value)
      else if (request?.case === 'requestDeleteRange') this.deleteRange(requester, request.value)
      else if (request?.case === 'requestTxn') this.txn(requester, request.value)
    }
  }

  /**
   * Checks a txn before it is proposed, if applying it will not check everything: see `appliedTxn`. Otherwise apply decides,
   * because this member may not know the latest permissions yet.
   */
  proposedTxn(requester: Requester | undefined, request: etcdserverpb.TxnRequest): void {
    const { authStore, cluster } = this.#parts
    if (authStore.isEnabled && isBefore35(cluster.version)) this.txn(requester, request)
  }

  /**
   * Checks a txn of the log. Members of etcd 3.4 look neither into nested txns nor at the lease and `prev_kv` of a put, and
   * a member that refused more than they do would have other data. So while the cluster has their version, this is checked
   * only where a client asks one of our members.
   */
  appliedTxn(requester: Requester | undefined, request: etcdserverpb.TxnRequest): void {
    const { authStore, cluster } = this.#parts
    if (!authStore.isEnabled) return
    if (!isBefore35(cluster.version)) {
      this.txn(requester, request)
      return
    }
    const known = ({ request: operation }: etcdserverpb.RequestOp): etcdserverpb.RequestOp[] => {
      if (operation?.case === 'requestTxn') return []
      if (operation?.case !== 'requestPut') return [{ request: operation }]
      return [{ request: { ...operation, value: { ...operation.value, lease: 0n, prevKv: false } } }]
    }
    const { compare, success, failure } = request
    this.txn(requester, { compare, success: success.flatMap(known), failure: failure.flatMap(known) })
  }

  /** Checks the right to write all keys of a lease, which its end deletes. A lease that does not exist has none. */
  writeLease(requester: Requester | undefined, leaseId: bigint): void {
    const { authStore } = this.#parts
    if (authStore.isEnabled) this.#checkKeys(leaseId, (key, end) => authStore.checkWrite(requester, key, end))
  }

  /** Checks the right to read the names of all keys of a lease. */
  readLease(requester: Requester | undefined, leaseId: bigint): void {
    const { authStore } = this.#parts
    if (authStore.isEnabled) this.#checkKeys(leaseId, (key, end) => authStore.checkRead(requester, key, end))
  }

  /** A lease may have very many keys, and most users have the right to everything between the first and the last. */
  #checkKeys(leaseId: bigint, check: KeyCheck): void {
    const lease = this.#parts.lessor.find(leaseId)
    const span = lease?.span()
    if (lease === undefined || span === undefined || allowsSpan(check, span.first, span.last)) return
    for (const run of lease.keyRuns()) {
      if (allowsSpan(check, run[0]!, run.at(-1)!)) continue
      for (const key of run) check(Buffer.from(key, 'latin1'))
    }
  }
}

/** @throws ApiError unless there is the right to the key, or to the range */
type KeyCheck = (key: Uint8Array, end?: Uint8Array) => void

/** Whether there is the right to two keys and everything between them. */
function allowsSpan(check: KeyCheck, first: string, last: string): boolean {
  try {
    check(Buffer.from(first, 'latin1'), first === last ? undefined : Buffer.from(`${last}\0`, 'latin1'))
    return true
  } catch (error) {
    if (error instanceof ApiError && error.reason === 'permissionDenied') return false
    throw error
  }
}
