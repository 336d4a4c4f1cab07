import { ApiError, type ErrorReason, type etcdserverpb, hexId } from '@etcd-ts/api'
import { ROOT, type Requester } from '@etcd-ts/auth'
import type { Lease, Lessor } from '@etcd-ts/lease'
import type { Scheduler } from '@etcd-ts/platform'
import type { Logger } from '../../common/log/index.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import { type PeerReleases, includesEtcd } from '../../consensus/membership/peer-releases.ts'
import type { Counters } from '../../common/metrics/index.ts'
import type { LeaderDuty } from '../../consensus/raft/driven-parts.ts'
import type { Proposer } from '../../consensus/raft/proposer.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import type { Tasks } from '../../consensus/raft/tasks.ts'
import { UnappliedLeaseChanges } from './unapplied-lease-changes.ts'

export interface LeaseExpiryParts {
  readonly lessor: Lessor
  readonly loop: Pick<RaftLoop, 'term' | 'leadsIn' | 'appliedIndex' | 'lastIndex' | 'logEntries'>
  readonly proposer: Pick<Proposer, 'proposeAsLeader'>
  readonly cluster: Pick<Cluster, 'members'>
  readonly peerReleases: Pick<PeerReleases, 'releaseOf'>
  readonly logger: Logger
  readonly metrics: Counters
  readonly tasks: Tasks
  readonly scheduler: Scheduler
  readonly electionTimeoutMs: number
  readonly requestTimeoutMs: number
}

const ROUND_MS = 500
/** etcd's fixed limits: the leases that a round takes, and how many of them it revokes concurrently. */
const EXPIRED_PER_ROUND = 500
const CONCURRENT_REVOKES = 16
/**
 * A round may take this multiple of the leases that were revoked since the previous one. The rate thus catches up with
 * a steady load, whereas revoking all leases of a mass expiry together would saturate the member and delay clients.
 */
const GROWTH_PER_ROUND = 1.25
/**
 * Rounds do not grow beyond this many unfinished revocations, which means about 500 concurrent ones. They share the log
 * with the writes of clients, which would otherwise wait behind ever more of them.
 */
const UNFINISHED_MAX = 16_000
const CHECKPOINTS_PER_ENTRY_MAX = 1000
export const CHECKPOINT_INTERVAL_MS = 5 * 60 * 1000

/**
 * The identity under which expired leases are revoked. etcd requires a user and rejects an auth revision below its
 * own. An expiry must succeed even if permissions change, or authentication is enabled, between its proposal and its
 * apply.
 */
const EXPIRY: Requester = { user: ROOT, authRevision: Number.MAX_SAFE_INTEGER }

/** Not appended, because of a leadership transfer (which may still fail) or overload. It is safe to retry. */
const NOT_PROPOSED: readonly ErrorReason[] = ['leaderChanged', 'tooManyRequests']
/** Expected errors, not logged: the lease is already gone, leadership has changed, or the member is stopping. */
const QUIET: readonly ErrorReason[] = ['leaseNotFound', 'leaderChanged', 'stopped']

/**
 * On the leader, revokes expired leases and, if enabled, checkpoints the remaining TTL of the others. Both kinds of
 * entry are appended in the term in which they were decided or not at all, because the next leader restarts every
 * TTL.
 */
export class LeaseExpiry implements LeaderDuty {
  readonly #parts: LeaseExpiryParts
  readonly #unapplied: UnappliedLeaseChanges
  /** The last log index when the lease's revocation was first postponed in this term. */
  #dueAt = new WeakMap<Lease, number>()
  #revokedSinceRound = 0
  #unfinished = 0

  constructor(parts: LeaseExpiryParts) {
    this.#parts = parts
    this.#unapplied = new UnappliedLeaseChanges(parts.loop)
  }

  /** Checks for expired leases and due checkpoints every `ROUND_MS` until the member stops. */
  start(): void {
    const { tasks, lessor } = this.#parts
    tasks.every(ROUND_MS, () => {
      if (!lessor.isPrimary) return
      tasks.track(this.#revokeExpired())
      tasks.track(this.#checkpoint())
    })
  }

  /**
   * Called when the first entry of `term` is applied. All earlier grants and revocations are then applied too, so the
   * leader can promote its lessor.
   *
   * Raft also replaces a membership change that it drops with an empty entry. A second promotion would restart every TTL,
   * even that of a lease whose revocation is already in the log.
   */
  termStarted(term: number): void {
    const { lessor, loop, scheduler, tasks, electionTimeoutMs } = this.#parts
    if (!loop.leadsIn(term) || lessor.isPrimary) return
    const task = lessor.promoteInSteps(electionTimeoutMs)
    if (scheduler.runInline(task) === undefined) tasks.track(scheduler.run(task, { priority: 'raft' }))
  }

  leadershipLost(): void {
    this.#parts.lessor.demote()
    this.#dueAt = new WeakMap()
  }

  /** Clears the replicated checkpoint of a lease that is about to be renewed. @throws ApiError (as a rejection) */
  async clearCheckpoint(leaseId: bigint, term: number): Promise<void> {
    await this.#proposeCheckpoints(term, [{ ID: leaseId, remainingTTL: 0n }])
  }

  async #revokeExpired(): Promise<void> {
    const { lessor, loop, requestTimeoutMs } = this.#parts
    const { term } = loop
    const countMax = this.#roundSize()
    const expired = lessor.takeExpired({ countMax, retryMs: requestTimeoutMs })
    this.#revokedSinceRound = 0
    this.#unfinished += expired.length
    const revokeRest = async (): Promise<void> => {
      for (let lease = expired.pop(); lease !== undefined; lease = expired.pop()) {
        await this.#revoke(lease, term)
        this.#unfinished--
      }
    }
    const length = Math.ceil((CONCURRENT_REVOKES * countMax) / EXPIRED_PER_ROUND)
    await Promise.all(Array.from({ length }, revokeRest))
  }

  /**
   * At a fixed size, faster grants would leave a backlog that grows without bound. A member that runs etcd commits its backend
   * for each revocation, however, and would fall behind the log instead.
   */
  #roundSize(): number {
    const { cluster, peerReleases } = this.#parts
    const grown = Math.min(GROWTH_PER_ROUND * this.#revokedSinceRound, UNFINISHED_MAX - this.#unfinished)
    const hasEtcd = includesEtcd(cluster.members(), peerReleases)
    return hasEtcd ? EXPIRED_PER_ROUND : Math.max(EXPIRED_PER_ROUND, Math.floor(grown))
  }

  /**
   * Whether an unapplied entry may revoke the lease. A client could grant the same id after that entry, and our
   * revocation, which names only the id, would then remove the new lease. Only entries from before the first attempt
   * count; otherwise a stream of rejected revocations could keep a lease alive forever.
   */
  #mayHaveEnded(lease: Lease): boolean {
    const { appliedIndex, lastIndex } = this.#parts.loop
    const index = Math.min(this.#dueAt.get(lease) ?? lastIndex, lastIndex)
    if (appliedIndex >= index || !this.#unapplied.affects(lease.id, index)) return false
    this.#dueAt.set(lease, index)
    return true
  }

  async #revoke(lease: Lease, term: number): Promise<void> {
    const { lessor, loop, proposer, metrics, logger } = this.#parts
    const { id } = lease
    // Recheck: the lease may have been revoked while it was queued behind other revocations.
    if (!loop.leadsIn(term) || lessor.find(id) !== lease) return
    if (this.#mayHaveEnded(lease)) {
      lessor.retryExpired(lease)
      return
    }
    try {
      await proposer.proposeAsLeader(term, { leaseRevoke: { ID: id } }, EXPIRY)
      metrics.server.leasesExpired++
      this.#revokedSinceRound++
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
        // A checkpoint names only the id. After a revocation and a new grant, it would set the TTL of the new lease.
        const checkpoints = due.filter(({ id }) => !this.#unapplied.affects(id, loop.lastIndex))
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
