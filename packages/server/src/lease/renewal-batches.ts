import { etcdserverpb } from '@etcd-ts/api'
import type { RaftLoop } from '../raft/raft-loop.ts'
import { RENEW_MANY_PATH, type RenewalWaiter, UNDECIDED } from './leader-leases.ts'

/** The body; 'unknown' for a 404 (no such lease or endpoint); undefined for any other status or a failure. */
export type LeaderResponse = Uint8Array | 'unknown' | undefined

export interface RenewalBatchesParts {
  readonly loop: Pick<RaftLoop, 'term' | 'isLeader'>
  readonly sendToLeader: (path: string, body: Uint8Array, deadlineMs: number) => Promise<LeaderResponse>
  /** Forwards one renewal, retrying until its deadline. */
  readonly renewSingly: (leaseId: bigint, waiter: RenewalWaiter) => void
}

interface Renewal {
  readonly leaseId: bigint
  readonly waiter: RenewalWaiter
}

/** Renewals per request. The body must stay below the endpoint's limit of 64 KiB. */
const RENEWALS_MAX = 1000

const { LeaseCheckpointRequest } = etcdserverpb

/**
 * Batches the renewals that this member forwards to the leader, because an HTTP request costs far more than a
 * renewal. One request is in flight at a time, and the next carries the renewals that arrived during it. Those that a
 * batch does not resolve are retried individually.
 */
export class RenewalBatches {
  readonly #parts: RenewalBatchesParts
  #next: Renewal[] = []
  /** Term of the request in flight. In a new term, the next batch does not wait for the old leader's response. */
  #inFlightTerm: number | undefined
  /** A term whose leader does not support batches, such as etcd. */
  #unbatchedTerm: number | undefined

  constructor(parts: RenewalBatchesParts) {
    this.#parts = parts
  }

  add(leaseId: bigint, waiter: RenewalWaiter): void {
    const { loop, renewSingly } = this.#parts
    if (loop.term === this.#unbatchedTerm) {
      renewSingly(leaseId, waiter)
      return
    }
    this.#next.push({ leaseId, waiter })
    if (loop.term !== this.#inFlightTerm) void this.#drain()
  }

  async #drain(): Promise<void> {
    const { term } = this.#parts.loop
    this.#inFlightTerm = term
    while (this.#next.length > 0 && this.#inFlightTerm === term) {
      const batch = this.#next.splice(0, RENEWALS_MAX)
      const seconds = await this.#secondsOf(batch, term)
      batch.forEach(({ leaseId, waiter }, i) => {
        const ttl = seconds[i] ?? UNDECIDED
        if (ttl === UNDECIDED) this.#parts.renewSingly(leaseId, waiter)
        else waiter.renewed(ttl)
      })
    }
    if (this.#inFlightTerm === term) this.#inFlightTerm = undefined
  }

  /** @returns the TTL for each renewal, or an empty array if the request failed */
  async #secondsOf(batch: readonly Renewal[], term: number): Promise<number[]> {
    const { loop, sendToLeader } = this.#parts
    if (loop.isLeader) return []
    const body = LeaseCheckpointRequest.encode({ checkpoints: batch.map(({ leaseId }) => ({ ID: leaseId })) })
    const response = await sendToLeader(RENEW_MANY_PATH, body, batch[0]!.waiter.deadlineMs)
    if (response === 'unknown') this.#unbatchedTerm = term
    if (response === undefined || response === 'unknown') return []
    try {
      return LeaseCheckpointRequest.decode(response).checkpoints.map(({ remainingTTL }) =>
        Number(remainingTTL),
      )
    } catch {
      return [] // the response did not come from a member
    }
  }
}
