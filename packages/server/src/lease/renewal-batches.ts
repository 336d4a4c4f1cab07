import { etcdserverpb } from '@etcd-ts/api'
import type { RaftLoop } from '../raft/raft-loop.ts'
import { RENEW_MANY_PATH, type RenewalWaiter, UNDECIDED } from './leader-leases.ts'

/** The body of the answer; 'unknown' for no such lease, or no such path; undefined for any other answer, or none. */
export type LeaderAnswer = Uint8Array | 'unknown' | undefined

export interface RenewalBatchesParts {
  readonly loop: Pick<RaftLoop, 'term' | 'isLeader'>
  readonly askLeader: (path: string, body: Uint8Array, deadlineMs: number) => Promise<LeaderAnswer>
  /** Asks for a renewal by itself, for as long as that takes. */
  readonly renewSingly: (leaseId: bigint, waiter: RenewalWaiter) => void
}

interface Renewal {
  readonly leaseId: bigint
  readonly waiter: RenewalWaiter
}

/** Renewals in one request, which has to stay below 64 KiB. */
const RENEWALS_MAX = 1000

const { LeaseCheckpointRequest } = etcdserverpb

/**
 * The renewals that this member forwards to the leader. One request is under way at a time, and the next one takes all that have
 * come meanwhile: a request of HTTP costs many times as much as a renewal. What a batch leaves open is asked for singly.
 */
export class RenewalBatches {
  readonly #parts: RenewalBatchesParts
  #next: Renewal[] = []
  /** The term of the request under way. Nobody waits for the answer of an earlier leader. */
  #askedInTerm: number | undefined
  /** The term of a leader that does not know batches, like those of etcd. */
  #singlyInTerm: number | undefined

  constructor(parts: RenewalBatchesParts) {
    this.#parts = parts
  }

  add(leaseId: bigint, waiter: RenewalWaiter): void {
    const { loop, renewSingly } = this.#parts
    if (loop.term === this.#singlyInTerm) {
      renewSingly(leaseId, waiter)
      return
    }
    this.#next.push({ leaseId, waiter })
    if (loop.term !== this.#askedInTerm) void this.#ask()
  }

  async #ask(): Promise<void> {
    const { term } = this.#parts.loop
    this.#askedInTerm = term
    while (this.#next.length > 0 && this.#askedInTerm === term) {
      const batch = this.#next.splice(0, RENEWALS_MAX)
      const seconds = await this.#secondsOf(batch, term)
      batch.forEach(({ leaseId, waiter }, i) => {
        const ttl = seconds[i] ?? UNDECIDED
        if (ttl === UNDECIDED) this.#parts.renewSingly(leaseId, waiter)
        else waiter.renewed(ttl)
      })
    }
    if (this.#askedInTerm === term) this.#askedInTerm = undefined
  }

  /** @returns the leader's answer for each renewal, or nothing */
  async #secondsOf(batch: readonly Renewal[], term: number): Promise<number[]> {
    const { loop, askLeader } = this.#parts
    if (loop.isLeader) return []
    const body = LeaseCheckpointRequest.encode({ checkpoints: batch.map(({ leaseId }) => ({ ID: leaseId })) })
    const answer = await askLeader(RENEW_MANY_PATH, body, batch[0]!.waiter.deadlineMs)
    if (answer === 'unknown') this.#singlyInTerm = term
    if (answer === undefined || answer === 'unknown') return []
    try {
      return LeaseCheckpointRequest.decode(answer).checkpoints.map(({ remainingTTL }) => Number(remainingTTL))
    } catch {
      return [] // whatever has answered is not a member
    }
  }
}
