import { etcdserverpb } from '@etcd-ts/api'
import type { Clock } from '@etcd-ts/platform'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import { type RenewalWaiter, UNDECIDED } from './leader-leases.ts'

/** The body; 'unknown' for a 404 (no such lease or endpoint); undefined for any other status or a failure. */
export type LeaderResponse = Uint8Array | 'unknown' | undefined

export interface RenewalBatchesParts {
  readonly loop: Pick<RaftLoop, 'term' | 'isLeader'>
  readonly clock: Clock
  readonly send: (body: Uint8Array) => Promise<LeaderResponse>
  /** Serves or forwards one renewal, retrying until its deadline. Fails it if that has passed. */
  readonly renewSingly: (leaseId: bigint, waiter: RenewalWaiter) => void
}

interface Renewal {
  readonly leaseId: bigint
  readonly waiter: RenewalWaiter
  isSettled: boolean
}

/** Renewals per request. The body must stay below the endpoint's limit of 64 KiB. */
const RENEWALS_MAX = 1000
/**
 * The delay before the leader is looked up and tried again, so that a refused connection does not cause a busy loop.
 */
export const RETRY_PAUSE_MS = 50
/**
 * Renewals without a response are sent again after this time, which allows for TCP's first retransmission (200 ms on
 * Linux). Each further one takes twice as long, so waiting for them could let a short lease expire.
 */
const RESEND_MS = 250

const { LeaseCheckpointRequest } = etcdserverpb

/**
 * Batches the renewals that this member forwards to the leader, because an HTTP request costs far more than a
 * renewal. Each request carries the renewals that arrived during the previous one. Those that the leader leaves
 * undecided are retried individually.
 *
 * Lost packets can block one connection for seconds while another works. So the next request does not wait long for
 * a response: it repeats the renewals, on another connection, and the first response counts.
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
    this.#enqueue({ leaseId, waiter, isSettled: false })
  }

  #enqueue(renewal: Renewal): void {
    this.#next.push(renewal)
    if (this.#parts.loop.term !== this.#inFlightTerm) void this.#drain()
  }

  async #drain(): Promise<void> {
    const { term } = this.#parts.loop
    this.#inFlightTerm = term
    while (this.#next.length > 0 && this.#inFlightTerm === term) {
      const batch = this.#takeBatch()
      if (batch.length > 0) await this.#attempt(batch)
      for (const renewal of batch) if (!renewal.isSettled) this.#enqueue(renewal)
    }
    if (this.#inFlightTerm === term) this.#inFlightTerm = undefined
  }

  #takeBatch(): Renewal[] {
    const { loop, clock } = this.#parts
    const isUnbatched = loop.isLeader || loop.term === this.#unbatchedTerm
    const nowMs = clock.monotonicMs()
    const taken = this.#next.splice(0, RENEWALS_MAX)
    for (const renewal of taken)
      if (isUnbatched || renewal.waiter.ended || renewal.waiter.deadlineMs <= nowMs)
        this.#settle(renewal, UNDECIDED)
    return taken.filter(({ isSettled }) => !isSettled)
  }

  /** Resolves when the next request is due, which may be before this one has a response. */
  #attempt(batch: readonly Renewal[]): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#parts.clock.setTimer(RESEND_MS, resolve)
      void this.#send(batch)
        .then(resolve)
        .then(() => timer.cancel())
    })
  }

  async #send(batch: readonly Renewal[]): Promise<void> {
    const { loop, clock, send } = this.#parts
    const { term } = loop
    const checkpoints = batch.map(({ leaseId }) => ({ ID: leaseId }))
    const response = await send(LeaseCheckpointRequest.encode({ checkpoints }))
    // A leader that was paused takes the request for a confirmation, even if it has been replaced since.
    if (loop.term !== term) return
    if (response === undefined) await clock.sleep(RETRY_PAUSE_MS)
    else if (response === 'unknown') this.#unbatchedTerm = term
    else {
      const ttls = decodeTtls(response)
      batch.forEach((renewal, i) => this.#settle(renewal, ttls[i] ?? UNDECIDED))
    }
  }

  #settle(renewal: Renewal, ttl: number): void {
    if (renewal.isSettled) return
    renewal.isSettled = true
    if (ttl === UNDECIDED) this.#parts.renewSingly(renewal.leaseId, renewal.waiter)
    else renewal.waiter.renewed(ttl)
  }
}

function decodeTtls(response: Uint8Array): number[] {
  try {
    return LeaseCheckpointRequest.decode(response).checkpoints.map(({ remainingTTL }) => Number(remainingTTL))
  } catch {
    return [] // the response did not come from a member
  }
}
