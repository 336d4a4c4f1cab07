import { ApiError, leasepb } from '@etcd-ts/api'
import type { Backend, RowReader } from '@etcd-ts/backend'
import { type Clock, ROWS_PER_STEP, SortedRuns, type Task, runToCompletion } from '@etcd-ts/platform'
import { type Checkpoint, CheckpointQueue } from './checkpoint-queue.ts'
import { DueHeap } from './due-heap.ts'
import { ExpirySpread } from './expiry-spread.ts'
import { LEASE_ID_NONE, Lease } from './lease.ts'
import { LEASE_BUCKET, LeaseTable, type ReadingOptions } from './lease-table.ts'

/** Maximum TTL that a client may request, in seconds. */
export const LEASE_TTL_MAX = 9_000_000_000

/**
 * The minimum TTL in seconds: 1.5 election timeouts, so that a lease that is kept alive survives a leader change. It
 * is rounded to whole ticks and seconds, so that all members compute the same value.
 */
export function minTtlSeconds(electionTicks: number, tickMs: number): number {
  return Math.ceil((Math.floor((electionTicks * 3) / 2) * tickMs) / 1000)
}

export interface LessorOptions extends ReadingOptions {
  /** Not owned: the lessor does not close it. */
  readonly backend: Backend
  readonly clock: Pick<Clock, 'monotonicMs'>
}

/** The result of a renewal: the lease, with its TTL restarted, or the reason why it was not renewed. */
export type Renewal =
  | Lease
  /** The lease does not exist. */
  | 'unknown'
  /** The lease has expired and is awaiting revocation; see `whenEnded`. */
  | 'ending'
  /** A checkpoint records a shorter remaining TTL. It must be cleared first, or the next leader would use it. */
  | 'checkpointed'
  /** This lessor is not the primary. */
  | 'demoted'

/**
 * Stores leases in the backend and tracks their attached keys in memory.
 *
 * Grants, revocations and checkpoints are applied from the log, so they are identical on every member. Expiry times
 * are local: they exist only on the primary, which is the leader's lessor between `promote` and `demote`. The lessor
 * only reports expired leases; a lease is removed only when its revocation is applied.
 */
export class Lessor {
  readonly #options: LessorOptions
  readonly #perStep: number
  readonly #checkpoints: CheckpointQueue
  readonly #waiting = new Map<bigint, Set<() => void>>()
  #table: LeaseTable
  #isPrimary = false
  /** Incremented by every promotion, which invalidates all earlier timers without visiting the leases. */
  #epoch = 0
  /** The time from which inherited leases' TTLs are counted in this epoch. */
  #ttlStartMs = 0
  #spread = new ExpirySpread(0)
  /** The leases whose timers have been started in this epoch. */
  #due = new DueHeap<Lease>()

  /** Loads the leases from the backend. The MVCC store attaches their keys afterwards. */
  constructor(options: LessorOptions) {
    this.#options = options
    this.#perStep = options.rowsPerStep ?? ROWS_PER_STEP
    this.#checkpoints = new CheckpointQueue(options.checkpointIntervalMs ?? 0)
    this.#table = runToCompletion(this.read(options.backend))
  }

  /** Loads the leases of an incoming snapshot's backend, for `replace`. */
  read(rows: RowReader): Task<LeaseTable> {
    return LeaseTable.read(rows, this.#options)
  }

  /** Reloads after the backend has been replaced. Leaves the lessor demoted, with no keys attached. */
  reload(): void {
    this.replace(runToCompletion(this.read(this.#options.backend)))
  }

  /** Switches to a table from `read` after the backend has been replaced. Leaves the lessor demoted. */
  replace(table: LeaseTable): void {
    this.demote()
    this.#table = table
  }

  get #leases(): Map<bigint, Lease> {
    return this.#table.leases
  }

  get size(): number {
    return this.#leases.size
  }

  get isPrimary(): boolean {
    return this.#isPrimary
  }

  has(leaseId: bigint): boolean {
    return this.#leases.has(leaseId)
  }

  find(leaseId: bigint): Lease | undefined {
    return this.#leases.get(leaseId)
  }

  attach(leaseId: bigint, key: Uint8Array): void {
    this.#table.attach(leaseId, key)
  }

  detach(leaseId: bigint, key: Uint8Array): void {
    this.#table.detach(leaseId, key)
  }

  /** Detaches the keys in `[from, to)`. @param to a single zero byte means unbounded */
  detachRange(leaseId: bigint, from: Uint8Array, to: Uint8Array): void {
    this.#table.detachRange(leaseId, from, to)
  }

  /**
   * @param ttl in seconds; raised to the minimum TTL
   * @throws ApiError `leaseNotFound` for id 0, `leaseTtlTooLarge`, `leaseExist`
   */
  grant(leaseId: bigint, ttl: bigint): Lease {
    if (leaseId === LEASE_ID_NONE) throw new ApiError('leaseNotFound')
    if (ttl > LEASE_TTL_MAX) throw new ApiError('leaseTtlTooLarge')
    if (this.#leases.has(leaseId)) throw new ApiError('leaseExist')
    const lease = new Lease(leaseId, Math.max(Number(ttl), this.#options.minTtlSeconds))
    this.#leases.set(leaseId, lease)
    this.#store(lease)
    if (this.#isPrimary) this.#start(lease, this.#options.clock.monotonicMs() + lease.ttl * 1000)
    return lease
  }

  /** The keys attached to a lease, in byte order. @throws ApiError `leaseNotFound` */
  keysOf(leaseId: bigint): Uint8Array[] {
    return Array.from(this.#known(leaseId).keys(), (name) => Buffer.from(name, 'latin1'))
  }

  /** Incremental `keysOf`, as of the task's start. It returns latin1 strings, which are smaller than buffers. */
  *keyNamesInSteps(leaseId: bigint): Task<readonly string[]> {
    const names: string[] = []
    for (const name of this.#known(leaseId).keys()) if (names.push(name) % this.#perStep === 0) yield
    return names
  }

  /** Removes a lease. The caller must have deleted its keys. @throws ApiError `leaseNotFound` */
  revoke(leaseId: bigint): void {
    const lease = this.#known(leaseId)
    this.#leases.delete(leaseId)
    if (this.#isStarted(lease)) this.#due.remove(lease)
    this.#options.backend.delete(LEASE_BUCKET, rowKey(leaseId))
    this.#ended(leaseId)
  }

  /** Applies a checkpoint; a remaining TTL of 0 clears it. No-op if the lease no longer exists. */
  checkpoint({ id, remainingSeconds }: Checkpoint): void {
    const lease = this.#leases.get(id)
    if (lease === undefined) return
    lease.remainingTtl = remainingSeconds
    lease.mayHaveCheckpoint = false
    const clearsRow = remainingSeconds === 0 && lease.hasStoredCheckpoint
    if (clearsRow || this.#options.persistsCheckpoints(this.#options.backend)) this.#store(lease)
  }

  /** Synchronous `promoteInSteps`. */
  promote(extendMs: number): void {
    runToCompletion(this.promoteInSteps(extendMs))
  }

  /**
   * Makes this lessor the primary. Every lease restarts its TTL (or its checkpointed remainder), because clients may
   * have been unable to renew without a leader, and gains `extendMs` so that they can find the new one.
   *
   * The lessor is usable after the first step: a lease that the task has not reached yet has its timer started on
   * first use.
   */
  *promoteInSteps(extendMs: number): Task<void> {
    this.demote()
    this.#isPrimary = true
    const epoch = ++this.#epoch
    this.#ttlStartMs = this.#options.clock.monotonicMs() + extendMs
    this.#spread = new ExpirySpread(this.#leases.size)
    let count = 0
    for (const lease of this.#leases.values()) {
      this.#ensureStarted(lease)
      if (++count % this.#perStep > 0) continue
      yield
      if (!this.#isPrimary || this.#epoch !== epoch) return
    }
  }

  #isStarted(lease: Lease): boolean {
    return this.#isPrimary && lease.epoch === this.#epoch
  }

  /** Starts the timer of a lease inherited from an earlier epoch. Idempotent. */
  #ensureStarted(lease: Lease): void {
    if (!this.#isStarted(lease))
      this.#start(lease, this.#spread.place(this.#ttlStartMs + lease.restartTtl * 1000))
  }

  #start(lease: Lease, expiryMs: number): void {
    lease.epoch = this.#epoch
    lease.expiryMs = expiryMs
    lease.dueMs = expiryMs
    this.#due.add(lease)
    this.#checkpoints.add(lease, this.#options.clock.monotonicMs())
  }

  /** Stops tracking expiry, and wakes all `whenEnded` waiters. */
  demote(): void {
    this.#isPrimary = false
    this.#due = new DueHeap()
    this.#checkpoints.clear()
    for (const leaseId of this.#waiting.keys()) this.#ended(leaseId)
  }

  /** Restarts the lease's full TTL. */
  renew(leaseId: bigint): Renewal {
    if (!this.#isPrimary) return 'demoted'
    const lease = this.#leases.get(leaseId)
    if (lease === undefined) return 'unknown'
    this.#ensureStarted(lease)
    const nowMs = this.#options.clock.monotonicMs()
    if (lease.expiryMs <= nowMs) return 'ending'
    if (lease.remainingTtl > 0 || lease.mayHaveCheckpoint || lease.hasStoredCheckpoint) return 'checkpointed'
    lease.expiryMs = nowMs + lease.ttl * 1000
    // A later expiry is handled lazily, when the lease reaches the top of the heap. An earlier one is possible
    // because promotion extends leases, and must be rescheduled now.
    if (lease.expiryMs < lease.dueMs) this.#schedule(lease)
    return lease
  }

  /**
   * Keeps a lease that has not expired for at least its full TTL from now. Unlike `renew`, this promises nothing to a
   * client, so a checkpoint may remain.
   */
  extend(leaseId: bigint): void {
    const lease = this.#leases.get(leaseId)
    if (!this.#isPrimary || lease === undefined) return
    this.#ensureStarted(lease)
    const nowMs = this.#options.clock.monotonicMs()
    if (lease.expiryMs > nowMs) lease.expiryMs = Math.max(lease.expiryMs, nowMs + lease.ttl * 1000)
  }

  /** Milliseconds until `lease`, which must exist, expires. Infinity unless this lessor is the primary. */
  remainingMs(lease: Lease): number {
    if (!this.#isPrimary) return Infinity
    this.#ensureStarted(lease)
    return Math.max(0, lease.expiryMs - this.#options.clock.monotonicMs())
  }

  /**
   * Calls `done` when the lease is revoked, or when this lessor is demoted and can no longer tell when it will be.
   *
   * @returns a function that cancels the wait
   */
  whenEnded(leaseId: bigint, done: () => void): () => void {
    const waiting = this.#waiting.get(leaseId) ?? new Set()
    this.#waiting.set(leaseId, waiting.add(done))
    return () => waiting.delete(done)
  }

  /** Counts the leases that have no keys. */
  *countWithoutKeys(): Task<number> {
    let count = 0
    let seen = 0
    for (const lease of this.#leases.values()) {
      if (lease.keyCount === 0) count++
      if (++seen % this.#perStep === 0) yield
    }
    return count
  }

  /** All leases. On the primary they are sorted by expiry. */
  list(): readonly Lease[] {
    return runToCompletion(this.listInSteps())
  }

  /** Incremental `list`. Returns the leases that exist when the task starts. */
  *listInSteps(): Task<readonly Lease[]> {
    const leases = [...this.#leases.values()]
    if (!this.#isPrimary) return leases
    const runs = new SortedRuns<Lease>((a, b) => a.expiryMs - b.expiryMs, Infinity)
    let batch: Lease[] = []
    for (const lease of leases) {
      if (this.#isPrimary && this.#isCurrent(lease)) this.#ensureStarted(lease)
      batch.push(lease)
      if (batch.length < this.#perStep) continue
      yield* runs.add(batch)
      yield
      batch = []
    }
    yield* runs.add(batch)
    return yield* runs.all()
  }

  /** Returns expired leases for the caller to revoke. One that still exists after `retryMs` is returned again. */
  takeExpired({ countMax, retryMs }: { readonly countMax: number; readonly retryMs: number }): Lease[] {
    const nowMs = this.#options.clock.monotonicMs()
    const taken: Lease[] = []
    for (;;) {
      const lease = this.#due.top
      if (lease === undefined || lease.dueMs > nowMs || taken.length >= countMax) return taken
      const isOver = lease.expiryMs <= nowMs
      if (isOver) taken.push(lease)
      this.#schedule(lease, isOver ? nowMs + retryMs : lease.expiryMs)
    }
  }

  /** Makes the next `takeExpired` return the lease again, after its revocation could not be proposed. */
  retryExpired(lease: Lease): void {
    if (this.#isCurrent(lease) && this.#isStarted(lease)) this.#schedule(lease)
  }

  takeCheckpoints(countMax: number): Checkpoint[] {
    const nowMs = this.#options.clock.monotonicMs()
    return this.#checkpoints.take(nowMs, countMax, (lease) => this.#isCurrent(lease))
  }

  /** False if the lease has been revoked, or replaced by another with the same id. */
  #isCurrent(lease: Lease): boolean {
    return this.#leases.get(lease.id) === lease
  }

  #known(leaseId: bigint): Lease {
    const lease = this.#leases.get(leaseId)
    if (lease === undefined) throw new ApiError('leaseNotFound')
    return lease
  }

  #schedule(lease: Lease, dueMs = lease.expiryMs): void {
    lease.dueMs = dueMs
    this.#due.update(lease)
  }

  #store(lease: Lease): void {
    const { id, ttl, remainingTtl } = lease
    lease.hasStoredCheckpoint = remainingTtl > 0
    const row = { ID: id, TTL: BigInt(ttl), RemainingTTL: BigInt(remainingTtl) }
    this.#options.backend.put(LEASE_BUCKET, rowKey(id), leasepb.Lease.encode(row))
  }

  #ended(leaseId: bigint): void {
    const waiting = this.#waiting.get(leaseId)
    if (waiting === undefined) return
    this.#waiting.delete(leaseId)
    for (const done of waiting) done()
  }
}

function rowKey(leaseId: bigint): Uint8Array {
  const key = Buffer.allocUnsafe(8)
  key.writeBigInt64BE(leaseId)
  return key
}
