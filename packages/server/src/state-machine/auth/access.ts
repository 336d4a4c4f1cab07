import { ApiError, etcdserverpb } from '@etcd-ts/api'
import { type AuthStore, ROOT, type Requester, hasKeys } from '@etcd-ts/auth'
import type { Lessor } from '@etcd-ts/lease'
import { type Recursion, type Task, inSteps } from '@etcd-ts/platform'
import type { Cluster } from '../../consensus/membership/cluster.ts'

export interface AccessParts {
  readonly authStore: AuthStore
  readonly lessor: Pick<Lessor, 'find'>
  readonly cluster: Pick<Cluster, 'rules'>
}

/**
 * Permission checks for key-value and lease requests. All pass while authentication is disabled. They throw the
 * errors of `AuthStore.checkRead`.
 */
export class Access {
  readonly #parts: AccessParts

  constructor(parts: AccessParts) {
    this.#parts = parts
  }

  /**
   * A put requires write permission on the key and on every key attached to its lease. With `prev_kv` it also
   * requires read permission.
   *
   * @param leases those that have passed already. A txn can name one lease in all of its puts
   */
  put(
    requester: Requester | undefined,
    { key, lease, prevKv }: etcdserverpb.PutRequest,
    leases?: Set<bigint>,
  ): void {
    const { authStore } = this.#parts
    if (!authStore.isEnabled) return
    authStore.checkWrite(requester, key)
    if (lease !== 0n && leases?.has(lease) !== true) {
      this.writeLease(requester, lease)
      leases?.add(lease)
    }
    if (prevKv) authStore.checkRead(requester, key)
  }

  /** Whether `put` passes now. This member's permissions may be stale. */
  mayPut(requester: Requester | undefined, request: etcdserverpb.PutRequest): boolean {
    return (
      !this.#parts.authStore.isEnabled || allows(() => this.put(requester, request), request.key, undefined)
    )
  }

  /** Like `mayPut`. */
  *mayTxn(requester: Requester | undefined, request: etcdserverpb.TxnRequest): Task<boolean> {
    try {
      yield* this.txn(requester, request)
      return true
    } catch (error) {
      if (error instanceof ApiError) return false
      throw error
    }
  }

  deleteRange(
    requester: Requester | undefined,
    { key, rangeEnd, prevKv }: etcdserverpb.DeleteRangeRequest,
  ): void {
    const { authStore } = this.#parts
    authStore.checkWrite(requester, key, rangeEnd)
    if (prevKv) authStore.checkRead(requester, key, rangeEnd)
  }

  /** Requires the permissions of all compares and operations, including nested ones, whichever branch runs. */
  *txn(requester: Requester | undefined, request: etcdserverpb.TxnRequest): Task<void> {
    if (this.#parts.authStore.isEnabled) yield* inSteps(this.#txn(requester, request, new Set()))
  }

  *#txn(
    requester: Requester | undefined,
    { compare, success, failure }: etcdserverpb.TxnRequest,
    leases: Set<bigint>,
  ): Recursion {
    const { authStore } = this.#parts
    for (const { key, rangeEnd } of compare) yield authStore.checkRead(requester, key, rangeEnd)
    for (const { request } of [...success, ...failure]) {
      if (request?.case === 'requestRange')
        yield authStore.checkRead(requester, request.value.key, request.value.rangeEnd)
      else if (request?.case === 'requestPut') yield this.put(requester, request.value, leases)
      else if (request?.case === 'requestDeleteRange') yield this.deleteRange(requester, request.value)
      else if (request?.case === 'requestTxn') yield this.#txn(requester, request.value, leases)
    }
  }

  /**
   * Checks a txn before it is proposed, but only if `appliedTxn` will not check it fully. Otherwise the check is left
   * to apply, because this member's permissions may be stale.
   */
  *proposedTxn(requester: Requester | undefined, request: etcdserverpb.TxnRequest): Task<void> {
    const { authStore, cluster } = this.#parts
    if (authStore.isEnabled && !cluster.rules.checksWholeTxn) yield* this.txn(requester, request)
  }

  /**
   * Makes every release deny a txn with a top-level range that the requester may not read. Up to etcd 3.6, members
   * without a waiting client skip such ranges before they check permissions, and apply the writes. They do check
   * compares, so each such range gets a compare that always holds.
   *
   * @returns `request` itself if all of its ranges are permitted
   */
  guardReads(requester: Requester | undefined, request: etcdserverpb.TxnRequest): etcdserverpb.TxnRequest {
    const { authStore } = this.#parts
    if (!authStore.isEnabled || requester === undefined) return request
    // The permissions that will count have not been applied here yet.
    const isAhead = requester.authRevision > authStore.revision
    const check: KeyCheck = (key, end) => authStore.checkRead(requester, key, end)
    const guards = [...request.success, ...request.failure].flatMap(({ request: operation }) => {
      if (operation?.case !== 'requestRange') return []
      const { key, rangeEnd } = operation.value
      return isAhead || !allows(check, key, rangeEnd) ? [alwaysTrue(key, rangeEnd)] : []
    })
    return guards.length === 0 ? request : { ...request, compare: [...request.compare, ...guards] }
  }

  /**
   * Rewrites the empty ranges of a txn in place, so that every release decides alike. etcd-ts permits such a range if its start
   * key is permitted. etcd's interval tree may miss that permission, depending on its shape, if another one that does not
   * contain the key starts between the range's end and the key.
   *
   * A range that ends at its own start leaves room only for an empty permission at that key, which old releases of etcd could
   * store. In that case the range becomes the empty key, which matches nothing either, and is permitted only to root.
   *
   * @returns whether the txn has any such range
   */
  *normalizeEmptyRanges(requester: Requester, request: etcdserverpb.TxnRequest): Task<boolean> {
    const ranges = yield* emptyRangesOf(request)
    if (ranges.length === 0) return false
    const { authStore } = this.#parts
    const emptyPermissions = (authStore.findUser(requester.user)?.roles ?? [])
      .flatMap((role) => authStore.findRole(role)?.keyPermission ?? [])
      .filter((permission) => !hasKeys(permission))
    for (const range of ranges) {
      if (emptyPermissions.some(({ key }) => Buffer.compare(key, range.key) === 0))
        range.key = new Uint8Array()
      range.rangeEnd = range.key
      yield
    }
    return true
  }

  /** Checks a txn during apply, as far as every member does. */
  *appliedTxn(requester: Requester | undefined, request: etcdserverpb.TxnRequest): Task<void> {
    const { authStore, cluster } = this.#parts
    if (!authStore.isEnabled) return
    if (cluster.rules.checksWholeTxn) {
      yield* this.txn(requester, request)
      return
    }
    const known = ({ request: operation }: etcdserverpb.RequestOp): etcdserverpb.RequestOp[] => {
      if (operation?.case === 'requestTxn') return []
      if (operation?.case !== 'requestPut') return [{ request: operation }]
      return [{ request: { ...operation, value: { ...operation.value, lease: 0n, prevKv: false } } }]
    }
    const { compare, success, failure } = request
    yield* this.txn(requester, { compare, success: success.flatMap(known), failure: failure.flatMap(known) })
  }

  /** Revoking a lease deletes its keys, so it requires write permission on all. */
  revokeLease(requester: Requester | undefined, leaseId: bigint): void {
    if (!this.#isRoot(requester) || !this.#parts.cluster.rules.letsStaleRootRevoke)
      this.writeLease(requester, leaseId)
  }

  /** Like `writeLease`. Here and in the reads of leases, the root role passes even with an old auth revision. */
  renewLease(requester: Requester | undefined, leaseId: bigint): void {
    if (!this.#isRoot(requester)) this.writeLease(requester, leaseId)
  }

  /** Requires write permission on every key attached to a lease. Passes if there is no such lease. */
  writeLease(requester: Requester | undefined, leaseId: bigint): void {
    const { authStore } = this.#parts
    if (authStore.isEnabled) this.#checkKeys(leaseId, (key, end) => authStore.checkWrite(requester, key, end))
  }

  /** Requires read permission on every key attached to a lease. */
  readLease(requester: Requester | undefined, leaseId: bigint): void {
    const { authStore } = this.#parts
    if (authStore.isEnabled && !this.#isRoot(requester))
      this.#checkKeys(leaseId, (key, end) => authStore.checkRead(requester, key, end))
  }

  /** Like `readLease`, for the keys that the leader has reported. */
  readLeaseKeys(requester: Requester | undefined, keys: readonly Uint8Array[]): void {
    if (!this.#isRoot(requester)) for (const key of keys) this.#parts.authStore.checkRead(requester, key)
  }

  #isRoot(requester: Requester | undefined): boolean {
    return (
      requester !== undefined && this.#parts.authStore.findUser(requester.user)?.roles.includes(ROOT) === true
    )
  }

  /** A lease can have very many keys. Most users' permissions cover their whole span, so spans are tried first. */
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

type KeyRange = Pick<etcdserverpb.RangeRequest, 'key' | 'rangeEnd'>

/** The compares, ranges and deletions of a txn, at any depth, that do not end after their start. */
export function* emptyRangesOf(txn: etcdserverpb.TxnRequest): Task<KeyRange[]> {
  const found: KeyRange[] = []
  yield* inSteps(findEmptyRanges(txn, found))
  return found
}

function* findEmptyRanges(
  { compare, success, failure }: etcdserverpb.TxnRequest,
  found: KeyRange[],
): Recursion {
  for (const range of compare) {
    if (!hasKeys(range)) found.push(range)
    yield
  }
  for (const { request } of [...success, ...failure]) {
    const isRange = request?.case === 'requestRange' || request?.case === 'requestDeleteRange'
    if (isRange && !hasKeys(request.value)) found.push(request.value)
    yield request?.case === 'requestTxn' ? findEmptyRanges(request.value, found) : undefined
  }
}

/** @throws ApiError unless the key or range is permitted */
type KeyCheck = (key: Uint8Array, end?: Uint8Array) => void

/** Whether `check` permits the closed range from `first` to `last`. */
function allowsSpan(check: KeyCheck, first: string, last: string): boolean {
  const end = first === last ? undefined : Buffer.from(`${last}\0`, 'latin1')
  return allows(check, Buffer.from(first, 'latin1'), end)
}

function allows(check: KeyCheck, key: Uint8Array, end: Uint8Array | undefined): boolean {
  try {
    check(key, end)
    return true
  } catch (error) {
    if (error instanceof ApiError) return false
    throw error
  }
}

/** No version is negative, not even that of a missing key. */
function alwaysTrue(key: Uint8Array, rangeEnd: Uint8Array): etcdserverpb.Compare {
  return etcdserverpb.Compare.create({
    key,
    rangeEnd,
    target: etcdserverpb.CompareTarget.VERSION,
    result: etcdserverpb.CompareResult.GREATER,
    targetUnion: { case: 'version', value: -1n },
  })
}
