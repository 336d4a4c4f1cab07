import { Lessor, type LessorOptions } from '@etcd-ts/lease'
import { Scheduler } from '@etcd-ts/platform'
import type { Entry } from '@etcd-ts/raft'
import { SimBackendFile, SimClock } from '@etcd-ts/testkit'
import { createMetrics } from '../../../common/metrics/index.ts'
import type { PendingRead } from '../../../consensus/raft/read-index.ts'
import type { LeaderLeasesParts } from '../leader-leases.ts'

export const REQUEST_TIMEOUT_MS = 7000

/** The lessor of a member that starts as the leader of term 1. Its reads stay pending until `confirm`. */
export class LeaseWorld {
  readonly clock = new SimClock()
  readonly metrics = createMetrics({ extensive: false })
  readonly lessor: Lessor
  readonly reads: PendingRead[] = []
  isApplying = false
  appliedIndex = 5
  /** Entries after the applied index. */
  readonly ahead: Entry[] = []
  /** The current leader. The local member is 1. */
  leader = 1n
  term = 1
  /** The leases whose checkpoint was to be cleared. The test controls the outcome. */
  readonly cleared: bigint[] = []
  clearing: (leaseId: bigint) => Promise<void> = (leaseId) => {
    this.lessor.checkpoint({ id: leaseId, remainingSeconds: 0 })
    return Promise.resolve()
  }

  constructor(options: Partial<LessorOptions> = {}) {
    const backend = new SimBackendFile().open({
      clock: this.clock,
      onWriteFailed: (error) => {
        throw error
      },
    })
    this.lessor = new Lessor({
      backend,
      clock: this.clock,
      minTtlSeconds: 2,
      persistsCheckpoints: () => false,
      ...options,
    })
    this.lessor.promote(0)
  }

  /** This object also stands in for the Raft loop. */
  parts(): LeaderLeasesParts {
    return {
      lessor: this.lessor,
      store: { revision: 7 },
      clock: this.clock,
      scheduler: new Scheduler(this.clock),
      metrics: this.metrics,
      loop: this,
      leaseExpiry: {
        clearCheckpoint: (leaseId) => {
          this.cleared.push(leaseId)
          return this.clearing(leaseId)
        },
      },
    }
  }

  get isLeader(): boolean {
    return this.leader === 1n
  }

  get lastIndex(): number {
    return this.appliedIndex + this.ahead.length
  }

  leadsIn(term: number): boolean {
    return this.isLeader && this.term === term
  }

  logEntries(from: number, to: number): Entry[] {
    return this.ahead.slice(from - this.appliedIndex - 1, to - this.appliedIndex)
  }

  read(read: PendingRead): void {
    this.reads.push(read)
  }

  deadlineMs(): number {
    return this.clock.monotonicMs() + REQUEST_TIMEOUT_MS
  }

  /** Confirms the pending reads, as a quorum would. */
  confirm(): void {
    for (const read of this.reads.splice(0)) read.ready()
  }

  /** Makes member 2 the leader. */
  depose(): void {
    this.leader = 2n
    this.term++
    this.lessor.demote()
  }
}

/** A renewal waiter that records its outcome: the TTL, or the error message. */
export class TestWaiter {
  readonly deadlineMs: number
  ended = false
  outcome: number | string | undefined

  constructor(deadlineMs = Infinity) {
    this.deadlineMs = deadlineMs
  }

  renewed(ttl: number): void {
    this.outcome = ttl
  }

  failed(error: unknown): void {
    this.outcome = error instanceof Error ? error.message : String(error)
  }
}

/** Lets pending promise callbacks run. */
export function settled(): Promise<void> {
  return new Promise((resolve) => {
    setImmediate(resolve)
  })
}
