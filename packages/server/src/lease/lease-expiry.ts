import { ApiError, type ErrorReason, type etcdserverpb, hexId } from '@etcd-ts/api'
import { ROOT, type Requester } from '@etcd-ts/auth'
import type { Lease, Lessor } from '@etcd-ts/lease'
import type { Scheduler } from '@etcd-ts/platform'
import type { Logger } from '../log/index.ts'
import type { Counters } from '../metrics/index.ts'
import type { LeaderDuty } from '../raft/driven-parts.ts'
import type { Proposer } from '../raft/proposer.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'
import type { Tasks } from '../raft/tasks.ts'
import { LeaseEntriesAhead } from './lease-entries-ahead.ts'

export interface LeaseExpiryParts {
  readonly lessor: Lessor
  readonly loop: Pick<RaftLoop, 'term' | 'leadsIn' | 'appliedIndex' | 'lastIndex' | 'logEntries'>
  readonly proposer: Pick<Proposer, 'proposeAsLeader'>
  readonly logger: Logger
  readonly metrics: Counters
  readonly tasks: Tasks
  readonly scheduler: Scheduler
  readonly electionTimeoutMs: number
  readonly requestTimeoutMs: number
}

const ROUND_MS = 500
const EXPIRED_PER_ROUND_MAX = 500
const REVOKES_MAX = 16
const CHECKPOINTS_PER_ENTRY_MAX = 1000
/** How often the leader tells the others the remaining life of long leases. */
export const CHECKPOINT_INTERVAL_MS = 5 * 60 * 1000

/**
 * Who revokes expired leases. Members of etcd need a user, and reject an auth revision below their own. An expiry must not depend
 * on permissions that change, or on authentication being enabled, between its proposal and its apply.
 */
const EXPIRY: Requester = { user: ROOT, authRevision: Number.MAX_SAFE_INTEGER }

/** The entry did not enter the log: a transfer of leadership was under way, which may yet fail, or the member was overloaded. */
const NOT_PROPOSED: readonly ErrorReason[] = ['leaderChanged', 'tooManyRequests']
/** These need no log line: the lease is gone already, another member leads, or this one stops. */
const QUIET: readonly ErrorReason[] = ['leaseNotFound', 'leaderChanged', 'stopped']

/**
 * Leases expire here: the leader revokes those whose time is up and, with checkpoints on, tells the others the remaining life
 * of the rest. Both enter the log in the term of the decision or never, because the next leader gives all leases a new life.
 */
export class LeaseExpiry implements LeaderDuty {
  readonly #parts: LeaseExpiryParts
  readonly #entriesAhead: LeaseEntriesAhead
  /** The end of the log when the revocation of a lease was first postponed. */
  readonly #dueAt = new WeakMap<Lease, number>()

  constructor(parts: LeaseExpiryParts) {
    this.#parts = parts
    this.#entriesAhead = new LeaseEntriesAhead(parts.loop)
  }

  /** Looks for leases whose time is up, twice a second until the member stops. */
  start(): void {
    const { tasks, lessor } = this.#parts
    tasks.every(ROUND_MS, () => {
      if (!lessor.isPrimary) return
      tasks.track(this.#revokeExpired())
      tasks.track(this.#checkpoint())
    })
  }

  /** The first entry of `term` has been applied, and with it everything of earlier terms: the leader starts its clocks. */
  termStarted(term: number): void {
    const { lessor, loop, scheduler, tasks, electionTimeoutMs } = this.#parts
    if (!loop.leadsIn(term)) return
    const task = lessor.promoteInSteps(electionTimeoutMs)
    if (scheduler.runInline(task) === undefined) tasks.track(scheduler.run(task, { priority: 'raft' }))
  }

  /** Stops the clocks, which the next leader starts anew. */
  leadershipLost(): void {
    this.#parts.lessor.demote()
  }

  /** Makes all members forget the checkpoint of a lease that is about to be renewed. @throws ApiError (as a rejection) */
  async clearCheckpoint(leaseId: bigint, term: number): Promise<void> {
    await this.#proposeCheckpoints(term, [{ ID: leaseId, remainingTTL: 0n }])
  }

  async #revokeExpired(): Promise<void> {
    const { lessor, loop, requestTimeoutMs } = this.#parts
    const { term } = loop
    const expired = lessor.takeExpired({ countMax: EXPIRED_PER_ROUND_MAX, retryMs: requestTimeoutMs })
    const revokeRest = async (): Promise<void> => {
      for (let lease = expired.pop(); lease !== undefined; lease = expired.pop())
        await this.#revoke(lease, term)
    }
    await Promise.all(Array.from({ length: REVOKES_MAX }, revokeRest))
  }

  /**
   * Whether an entry that is not applied yet may end the lease. A client can grant the same id again behind that entry, and a
   * revocation, which names only the id, would end the new lease. Only the entries before the first attempt count, or a stream of
   * rejected revocations could keep a lease alive.
   */
  #mayHaveEnded(lease: Lease): boolean {
    const { appliedIndex, lastIndex } = this.#parts.loop
    const index = Math.min(this.#dueAt.get(lease) ?? lastIndex, lastIndex)
    if (appliedIndex >= index || !this.#entriesAhead.change(lease.id, index)) return false
    this.#dueAt.set(lease, index)
    return true
  }

  async #revoke(lease: Lease, term: number): Promise<void> {
    const { lessor, loop, proposer, metrics, logger } = this.#parts
    const { id } = lease
    // It has waited for other revocations, and may be gone by now.
    if (!loop.leadsIn(term) || lessor.find(id) !== lease) return
    if (this.#mayHaveEnded(lease)) {
      lessor.retryExpired(lease)
      return
    }
    try {
      await proposer.proposeAsLeader(term, { leaseRevoke: { ID: id } }, EXPIRY)
      metrics.server.leasesExpired++
    } catch (error) {
      if (hasReason(error, NOT_PROPOSED)) lessor.retryExpired(lease)
      if (hasReason(error, QUIET)) return
      logger.warn('failed to revoke lease', { 'lease-id': hexId(BigInt.asUintN(64, id)), error })
    }
  }

  async #checkpoint(): Promise<void> {
    const { lessor, loop, logger } = this.#parts
    const { term } = loop
    try {
      for (;;) {
        const due = lessor.takeCheckpoints(CHECKPOINTS_PER_ENTRY_MAX)
        if (due.length === 0 || !loop.leadsIn(term)) return
        // A checkpoint names only the id. Behind a revocation and a new grant, it would set the TTL of the new lease.
        const checkpoints = due.filter(({ id }) => !this.#entriesAhead.change(id, loop.lastIndex))
        if (checkpoints.length === 0) continue
        await this.#proposeCheckpoints(
          term,
          checkpoints.map(({ id, remainingSeconds }) => ({ ID: id, remainingTTL: BigInt(remainingSeconds) })),
        )
      }
    } catch (error) {
      if (!hasReason(error, QUIET)) logger.warn('failed to checkpoint leases', { error })
    }
  }

  #proposeCheckpoints(term: number, checkpoints: etcdserverpb.LeaseCheckpoint[]): Promise<void> {
    return this.#parts.proposer.proposeAsLeader(term, { leaseCheckpoint: { checkpoints } })
  }
}

function hasReason(error: unknown, reasons: readonly ErrorReason[]): boolean {
  return error instanceof ApiError && reasons.includes(error.reason)
}
