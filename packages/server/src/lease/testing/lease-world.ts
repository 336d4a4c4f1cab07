import { Lessor, type LessorOptions } from '@etcd-ts/lease'
import { Scheduler } from '@etcd-ts/platform'
import type { Entry } from '@etcd-ts/raft'
import { SimBackendFile, SimClock } from '@etcd-ts/testkit'
import { createMetrics } from '../../metrics/index.ts'
import type { PendingRead } from '../../raft/read-index.ts'
import type { LeaderLeasesParts } from '../leader-leases.ts'

export const REQUEST_TIMEOUT_MS = 7000

/** The lessor of a member that leads in term 1 unless it is told otherwise, and whose reads wait to be confirmed. */
export class LeaseWorld {
  readonly clock = new SimClock()
  readonly metrics = createMetrics({ extensive: false })
  readonly lessor: Lessor
  readonly reads: PendingRead[] = []
  isApplying = false
  appliedIndex = 5
  /** Entries behind the applied index. */
  readonly ahead: Entry[] = []
  /** The member that leads: this one is 1. */
  leader = 1n
  term = 1
  /** Checkpoints that were asked to be cleared; this decides how that ends. */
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
      persistsCheckpoints: false,
      ...options,
    })
    this.lessor.promote(0)
  }

  /** The world is the loop, too. */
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

  /** A quorum answers: what has waited goes on. */
  confirm(): void {
    for (const read of this.reads.splice(0)) read.ready()
  }

  /** Member 2 is elected. */
  depose(): void {
    this.leader = 2n
    this.term++
    this.lessor.demote()
  }
}

/** A caller that waits for a renewal, and its outcome: seconds, or the error's text. */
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

/** Lets promises that are ready go on. */
export function settled(): Promise<void> {
  return new Promise((resolve) => {
    setImmediate(resolve)
  })
}
