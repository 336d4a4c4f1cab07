/** Checks that the leader of a simulated cluster revokes expired leases promptly. */
import { errorReason } from '@etcd-ts/api'
import { HistoryError, type LogHistory } from '@etcd-ts/testkit'
import type { SimCluster } from './sim-cluster.ts'

/** The leader checks for expired leases every 500 ms. This allows for two rounds and a slow clock. */
const IDLE_MS_MAX = 1500

export class ExpiryCheck {
  readonly #cluster: SimCluster
  readonly #history: LogHistory
  /** How long each lease has been overdue while its leader was idle. Reset by a new term. */
  #idleMs = new Map<object, number>()
  #term = 0
  #checkedMs = 0

  constructor(cluster: SimCluster, history: LogHistory) {
    this.#history = history
    this.#cluster = cluster
  }

  /** Call this every few milliseconds. @throws HistoryError */
  check(): void {
    const { leader, clock } = this.#cluster
    const passedMs = clock.monotonicMs() - this.#checkedMs
    this.#checkedMs += passedMs
    if (leader === undefined) return
    const { lessor, loop, log } = leader.parts
    if (loop.term !== this.#term) this.#idleMs = new Map()
    this.#term = loop.term
    if (!lessor.isPrimary || leader.process?.isPaused === true || loop.appliedIndex < log.lastIndex) return
    for (const lease of lessor.list()) {
      if (lessor.remainingMs(lease) > 0) continue
      const idleMs = (this.#idleMs.get(lease) ?? 0) + passedMs
      this.#idleMs.set(lease, idleMs)
      if (idleMs > IDLE_MS_MAX && !this.#wasRejected(lease.id))
        throw new HistoryError(
          `lease ${lease.id} has expired, and ${leader.name} has led for ${idleMs} ms without revoking it`,
        )
    }
  }

  /** Whether a CORRUPT alarm has rejected a revocation. As in etcd, the leader tries again only after its request timeout. */
  #wasRejected(id: bigint): boolean {
    return this.#history.log.steps.some(
      ({ call, answer }) =>
        call.kind === 'leaseRevoke' &&
        call.id === id &&
        answer.kind === 'error' &&
        errorReason(answer.message) === 'corrupt',
    )
  }
}
