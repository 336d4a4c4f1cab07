import { ApiError, leasepb } from '@etcd-ts/api'
import type { Backend, RowReader } from '@etcd-ts/backend'
import { type Clock, ROWS_PER_STEP, SortedRuns, type Task, runToCompletion } from '@etcd-ts/platform'
import { type Checkpoint, CheckpointQueue } from './checkpoint-queue.ts'
import { DueHeap } from './due-heap.ts'
import { ExpirySpread } from './expiry-spread.ts'
import { LEASE_ID_NONE, Lease } from './lease.ts'
import { LEASE_BUCKET, LeaseTable, type ReadingOptions } from './lease-table.ts'

/** The longest life that a client may ask for, in seconds. */
export const LEASE_TTL_MAX = 9_000_000_000

/**
 * Returns the shortest life of a lease, in seconds: one and a half election timeouts. So no client loses a lease that it keeps
 * alive when the leader changes. It counts in whole ticks and seconds, so that all members get the same number.
 */
export function minTtlSeconds(electionTicks: number, tickMs: number): number {
  return Math.ceil((Math.floor((electionTicks * 3) / 2) * tickMs) / 1000)
}

export interface LessorOptions extends ReadingOptions {
  /** Holds the rows. The lessor does not close it. */
  readonly backend: Backend
  readonly clock: Clock
  /** How often a leader makes a checkpoint of each lease that lives longer than this; 0: never. */
  readonly checkpointIntervalMs?: number
}

/** The result of a renewal: the lease, which has its whole life again, or the reason why it was not renewed. */
export type Renewal =
  | Lease
  /** The lease does not exist. */
  | 'unknown'
  /** The lease has expired and is being revoked; `whenEnded` tells when that is done. */
  | 'ending'
  /** A checkpoint tells the other members of a shorter life. It has to be cleared first, or the next leader would use it. */
  | 'checkpointed'
  /** This member is not the leader, so its leases have no clocks. */
  | 'demoted'

/**
 * Keeps the leases of a member in the backend, and remembers in memory which keys are attached to them.
 *
 * Grants, revocations and checkpoints come from the log and are the same on every member. Time is not. Only the leader's leases
 * have clocks, from `promote` to `demote`, and an expired lease ends only through the log. On other members leases never
 * expire.
 */
export class Lessor {
  readonly #options: LessorOptions
  readonly #perStep: number
  readonly #checkpoints: CheckpointQueue
  readonly #waiting = new Map<bigint, Set<() => void>>()
  #table: LeaseTable
  #isPrimary = false
  /** The number of this leadership, or of the last one. */
  #reign = 0
  /** When the lives begin that leases get anew from this leader. */
  #livesFromMs = 0
  #spread = new ExpirySpread(0)
  /** Leases whose clocks have been started. */
  #due = new DueHeap<Lease>()

  /** Reads the leases from the backend. The store attaches the keys. */
  constructor(options: LessorOptions) {
    this.#options = options
    this.#perStep = options.rowsPerStep ?? ROWS_PER_STEP
    this.#checkpoints = new CheckpointQueue(options.checkpointIntervalMs ?? 0)
    this.#table = runToCompletion(this.read(options.backend))
  }

  /** Reads the leases of another backend, whose rows will replace those of this one. */
  read(rows: RowReader): Task<LeaseTable> {
    return LeaseTable.read(rows, this.#options)
  }

  /** Reads the leases again after the backend's rows were replaced. No keys are attached then, and the clocks are stopped. */
  reload(): void {
    this.replace(runToCompletion(this.read(this.#options.backend)))
  }

  /** Takes over leases that `read` has returned, after the backend's rows were replaced. The clocks are stopped then. */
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

  /** Whether the clocks are running, which they do on the leader. */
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

  /** Detaches all keys of `[from, to)`. @param to one zero byte for no upper end */
  detachRange(leaseId: bigint, from: Uint8Array, to: Uint8Array): void {
    this.#table.detachRange(leaseId, from, to)
  }

  /**
   * Makes a lease.
   *
   * @param ttl in seconds, raised to the minimum
   * @throws ApiError `leaseNotFound` for the id 0, `leaseTtlTooLarge`, `leaseExist`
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

  /** Returns the keys of a lease, in ascending order of their bytes. @throws ApiError `leaseNotFound` */
  keysOf(leaseId: bigint): Uint8Array[] {
    return Array.from(this.#known(leaseId).keys(), (name) => Buffer.from(name, 'latin1'))
  }

  /**
   * Does the same as `keysOf`, for any number of keys, with one character per byte, which takes less memory. It returns those that
   * were attached at the first step.
   */
  *keyNamesInSteps(leaseId: bigint): Task<readonly string[]> {
    const names: string[] = []
    for (const name of this.#known(leaseId).keys()) if (names.push(name) % this.#perStep === 0) yield
    return names
  }

  /** Ends a lease. The caller deletes its keys before that. @throws ApiError `leaseNotFound` */
  revoke(leaseId: bigint): void {
    const lease = this.#known(leaseId)
    this.#leases.delete(leaseId)
    if (this.#isStarted(lease)) this.#due.remove(lease)
    this.#options.backend.delete(LEASE_BUCKET, rowKey(leaseId))
    this.#ended(leaseId)
  }

  /** Sets the remaining life of a lease; 0 means the whole life. Ignores a lease that no longer exists. */
  checkpoint({ id, remainingSeconds }: Checkpoint): void {
    const lease = this.#leases.get(id)
    if (lease === undefined) return
    lease.remainingTtl = remainingSeconds
    lease.isCheckpointing = false
    if (this.#options.persistsCheckpoints) this.#store(lease)
  }

  /** Does the same as `promoteInSteps`. */
  promote(extendMs: number): void {
    runToCompletion(this.promoteInSteps(extendMs))
  }

  /**
   * Starts the clocks, because this member leads now. Each lease gets its remaining life again, because clients may have been
   * unable to renew it since the last leader was lost, and `extendMs` more, so that they can find the new leader. The leases can
   * be used from the first step on: a clock that is needed earlier than its turn comes is started then.
   */
  *promoteInSteps(extendMs: number): Task<void> {
    this.demote()
    this.#isPrimary = true
    const reign = ++this.#reign
    this.#livesFromMs = this.#options.clock.monotonicMs() + extendMs
    this.#spread = new ExpirySpread(this.#leases.size)
    let count = 0
    for (const lease of this.#leases.values()) {
      this.#startAnew(lease)
      if (++count % this.#perStep > 0) continue
      yield
      if (!this.#isPrimary || this.#reign !== reign) return
    }
  }

  #isStarted(lease: Lease): boolean {
    return this.#isPrimary && lease.reign === this.#reign
  }

  /** Starts the clock of a lease of the last leader, unless that has been done. */
  #startAnew(lease: Lease): void {
    if (!this.#isStarted(lease))
      this.#start(lease, this.#spread.place(this.#livesFromMs + lease.lifeSeconds * 1000))
  }

  #start(lease: Lease, expiryMs: number): void {
    lease.reign = this.#reign
    lease.expiryMs = expiryMs
    lease.dueMs = expiryMs
    this.#due.add(lease)
    this.#checkpoints.add(lease, this.#options.clock.monotonicMs())
  }

  /** Stops the clocks, because this member no longer leads. */
  demote(): void {
    this.#isPrimary = false
    this.#due = new DueHeap()
    this.#checkpoints.clear()
    for (const leaseId of this.#waiting.keys()) this.#ended(leaseId)
  }

  /** Gives a lease its whole life from now on. */
  renew(leaseId: bigint): Renewal {
    if (!this.#isPrimary) return 'demoted'
    const lease = this.#leases.get(leaseId)
    if (lease === undefined) return 'unknown'
    this.#startAnew(lease)
    const nowMs = this.#options.clock.monotonicMs()
    if (lease.expiryMs <= nowMs) return 'ending'
    if (lease.remainingTtl > 0 || lease.isCheckpointing) return 'checkpointed'
    lease.expiryMs = nowMs + lease.ttl * 1000
    // A later end waits until the lease comes up in the heap. An earlier one is possible: a new leader puts ends off.
    if (lease.expiryMs < lease.dueMs) this.#schedule(lease)
    return lease
  }

  /** Returns the milliseconds until a lease expires, which must exist; Infinity while the clocks are stopped. */
  remainingMs(lease: Lease): number {
    if (!this.#isPrimary) return Infinity
    this.#startAnew(lease)
    return Math.max(0, lease.expiryMs - this.#options.clock.monotonicMs())
  }

  /**
   * Calls `done` when the lease is gone, or when the clocks stop, because this member will not know it then.
   *
   * @returns a function that cancels the wait
   */
  whenEnded(leaseId: bigint, done: () => void): () => void {
    const waiting = this.#waiting.get(leaseId) ?? new Set()
    this.#waiting.set(leaseId, waiting.add(done))
    return () => waiting.delete(done)
  }

  /** Returns all leases, on the leader in the order in which they expire. */
  list(): readonly Lease[] {
    return runToCompletion(this.listInSteps())
  }

  /** Does the same as `list`, for any number of leases. It returns those that exist at the first step. */
  *listInSteps(): Task<readonly Lease[]> {
    const leases = [...this.#leases.values()]
    if (!this.#isPrimary) return leases
    const runs = new SortedRuns<Lease>((a, b) => a.expiryMs - b.expiryMs, Infinity)
    let batch: Lease[] = []
    for (const lease of leases) {
      if (this.#isPrimary && this.#isCurrent(lease)) this.#startAnew(lease)
      batch.push(lease)
      if (batch.length < this.#perStep) continue
      yield* runs.add(batch)
      yield
      batch = []
    }
    yield* runs.add(batch)
    return yield* runs.all()
  }

  /**
   * Returns leases that have expired, so that the caller can revoke them.
   *
   * @param retryMs no later call returns the same leases before this time has passed
   */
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

  /** Makes the next `takeExpired` return a lease again, because its revocation could not be proposed. */
  retryExpired(lease: Lease): void {
    if (this.#isCurrent(lease) && this.#isStarted(lease)) this.#schedule(lease)
  }

  /** Returns the checkpoints that are due now, up to a number. */
  takeCheckpoints(countMax: number): Checkpoint[] {
    const nowMs = this.#options.clock.monotonicMs()
    return this.#checkpoints.take(nowMs, countMax, (lease) => this.#isCurrent(lease))
  }

  /** Whether a lease that was found earlier has been neither revoked nor replaced since. */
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

  #store({ id, ttl, remainingTtl }: Lease): void {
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
