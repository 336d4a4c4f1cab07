import { ApiError, type etcdserverpb } from '@etcd-ts/api'
import type { Lessor } from '@etcd-ts/lease'
import type { MvccStore } from '@etcd-ts/mvcc'
import type { Clock, Scheduler } from '@etcd-ts/platform'
import type { Counters } from '../metrics/index.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'
import type { PendingRead } from '../raft/read-index.ts'
import { LeaseEntriesAhead } from './lease-entries-ahead.ts'
import type { LeaseExpiry } from './lease-expiry.ts'

/** The paths at which members ask the leader to renew a lease, and for its remaining life. */
export const RENEW_PATH = '/leases'
export const TIME_TO_LIVE_PATH = '/leases/internal'
/**
 * The path for many renewals at once, which members of etcd do not have. The request and its answer list the same leases in the
 * same order, as a `LeaseCheckpointRequest`; the answer has the seconds of `LeaderLeases.renewMany`.
 */
export const RENEW_MANY_PATH = '/leases/renewals'
/** In place of the seconds: the renewal has to be asked for by itself. */
export const UNDECIDED = -1

export interface LeaderLeasesParts {
  readonly lessor: Lessor
  readonly store: Pick<MvccStore, 'revision'>
  readonly clock: Clock
  readonly scheduler: Scheduler
  readonly metrics: Counters
  readonly loop: Pick<
    RaftLoop,
    'isLeader' | 'term' | 'leadsIn' | 'read' | 'isApplying' | 'appliedIndex' | 'logEntries'
  >
  readonly leaseExpiry: Pick<LeaseExpiry, 'clearCheckpoint'>
}

/** A caller that waits for a lease to be renewed. */
export interface RenewalWaiter {
  /** Monotonic time after which it gets an error. */
  readonly deadlineMs: number
  /** Whether the caller has gone away. */
  readonly ended: boolean
  /** @param ttl in seconds, from now on; 0 when there is no such lease (any more) */
  renewed(ttl: number): void
  failed(error: unknown): void
}

/** The leader's answer about the life of a lease. Its keys have one character per byte: there may be very many. */
export type LeaseLife = Omit<etcdserverpb.LeaseTimeToLiveResponse, 'header' | 'keys'> & {
  readonly keys: readonly string[]
  /** The revision at which the leader looked; 0 from a leader that does not say, such as etcd. */
  readonly revision: number
}

/**
 * Renews leases and reports their remaining life. Only the leader can do so, because it has the clocks.
 *
 * First, a round of heartbeats confirms that it still leads: a member that was cut off or paused would otherwise renew leases
 * that the next leader is about to revoke. The round also covers all revocations that were committed before the call, so
 * that no renewal succeeds after them.
 */
export class LeaderLeases {
  readonly #parts: LeaderLeasesParts
  readonly #entriesAhead: LeaseEntriesAhead

  constructor(parts: LeaderLeasesParts) {
    this.#parts = parts
    this.#entriesAhead = new LeaseEntriesAhead(parts.loop)
  }

  /** Renews a lease. The waiter fails with `notPrimaryLessor` when another member leads. */
  renew(leaseId: bigint, waiter: RenewalWaiter): void {
    const { loop } = this.#parts
    if (loop.isLeader)
      loop.read(new ConfirmedRenewal(this.#parts, this.#entriesAhead, loop.term, leaseId, waiter))
    else waiter.failed(new ApiError('notPrimaryLessor'))
  }

  /**
   * Renews many leases with one round of heartbeats, and waits for nothing else.
   *
   * @returns for each the seconds from now on, 0 when there is no such lease (any more), or `UNDECIDED` when it is about to end or
   * has a checkpoint
   * @throws ApiError like `timeToLive`
   */
  renewMany(leaseIds: readonly bigint[], deadlineMs: number): Promise<number[]> {
    const { lessor, loop, metrics } = this.#parts
    const { term } = loop
    const renew = (leaseId: bigint): number => {
      const renewal = loop.leadsIn(term) ? lessor.renew(leaseId) : 'demoted'
      if (renewal === 'unknown') return 0
      if (typeof renewal === 'string') return UNDECIDED
      metrics.lease.renewed++
      return renewal.ttl
    }
    return new Promise((resolve, reject) => {
      if (loop.isLeader)
        loop.read({
          deadlineMs,
          ready: () => resolve(leaseIds.map(renew)),
          readyBefore: (index) => {
            const isDecided = (leaseId: bigint): boolean =>
              loop.leadsIn(term) && this.#isSettled(leaseId, index)
            resolve(leaseIds.map((leaseId) => (isDecided(leaseId) ? renew(leaseId) : UNDECIDED)))
            return true
          },
          failed: reject,
        })
      else reject(new ApiError('notPrimaryLessor'))
    })
  }

  #isSettled(leaseId: bigint, index: number): boolean {
    return this.#parts.lessor.has(leaseId) && !this.#entriesAhead.change(leaseId, index)
  }

  /**
   * How long a lease has to live, or undefined when there is no such lease.
   *
   * @throws ApiError `notPrimaryLessor` (as a rejection), and the errors of linearizable reads
   */
  timeToLive(
    { ID, keys }: etcdserverpb.LeaseTimeToLiveRequest,
    deadlineMs: number,
  ): Promise<LeaseLife | undefined> {
    const { lessor, store, loop, scheduler } = this.#parts
    const { term } = loop
    return new Promise((resolve, reject) => {
      const ready = (): void => {
        if (!lessor.isPrimary || !loop.leadsIn(term)) {
          reject(new ApiError('notPrimaryLessor'))
          return
        }
        if (keys && loop.isApplying) {
          // Some of its keys may be gone already, and the others not yet.
          loop.read({ deadlineMs, ready, failed: reject })
          return
        }
        const lease = lessor.find(ID)
        if (lease === undefined) {
          resolve(undefined)
          return
        }
        const TTL = BigInt(Math.floor(lessor.remainingMs(lease) / 1000))
        const life = { ID, TTL, grantedTTL: BigInt(lease.ttl), keys: [], revision: store.revision }
        if (!keys) resolve(life)
        else
          scheduler
            .run(lessor.keyNamesInSteps(ID), { priority: 'request', inline: true })
            .then((names) => resolve({ ...life, keys: names }), reject)
      }
      if (loop.isLeader) loop.read({ deadlineMs, ready, failed: reject })
      else reject(new ApiError('notPrimaryLessor'))
    })
  }
}

/** A renewal that waits for the round of heartbeats. */
class ConfirmedRenewal implements PendingRead {
  readonly #parts: LeaderLeasesParts
  readonly #entriesAhead: LeaseEntriesAhead
  readonly #term: number
  readonly #leaseId: bigint
  readonly #waiter: RenewalWaiter

  constructor(
    parts: LeaderLeasesParts,
    entriesAhead: LeaseEntriesAhead,
    term: number,
    leaseId: bigint,
    waiter: RenewalWaiter,
  ) {
    this.#parts = parts
    this.#entriesAhead = entriesAhead
    this.#term = term
    this.#leaseId = leaseId
    this.#waiter = waiter
  }

  get deadlineMs(): number {
    return this.#waiter.deadlineMs
  }

  /** A large entry may take longer than the lease lives. */
  readyBefore(index: number): boolean {
    const { lessor, loop } = this.#parts
    // A former leader has nothing to wait for: it passes the renewal on.
    if (
      loop.leadsIn(this.#term) &&
      (!lessor.has(this.#leaseId) || this.#entriesAhead.change(this.#leaseId, index))
    )
      return false
    this.ready()
    return true
  }

  ready(): void {
    const { lessor, loop, metrics, leaseExpiry } = this.#parts
    const renewal = loop.leadsIn(this.#term) ? lessor.renew(this.#leaseId) : 'demoted'
    switch (renewal) {
      case 'unknown':
        this.#waiter.renewed(0)
        break
      case 'demoted':
        this.failed(new ApiError('notPrimaryLessor'))
        break
      case 'ending':
        this.#awaitRevocation()
        break
      case 'checkpointed':
        leaseExpiry.clearCheckpoint(this.#leaseId, this.#term).then(
          () => this.ready(),
          (error: unknown) => this.failed(error),
        )
        break
      default:
        metrics.lease.renewed++
        this.#waiter.renewed(renewal.ttl)
    }
  }

  failed(error: unknown): void {
    this.#waiter.failed(error)
  }

  /** Waits until the expired lease is revoked, but not beyond the deadline: a CORRUPT alarm prevents revocations. */
  #awaitRevocation(): void {
    const { lessor, clock } = this.#parts
    const timer = clock.setTimer(Math.max(0, this.deadlineMs - clock.monotonicMs()), () => {
      stopWaiting()
      this.failed(new ApiError('timeout'))
    })
    const stopWaiting = lessor.whenEnded(this.#leaseId, () => {
      timer.cancel()
      if (lessor.has(this.#leaseId)) this.failed(new ApiError('notPrimaryLessor'))
      else this.#waiter.renewed(0)
    })
  }
}
