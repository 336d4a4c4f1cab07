import { ApiError } from '@etcd-ts/api'
import type { Proposals } from './proposals.ts'

/**
 * Proposals that were on their way to a leader when its process ended. What reached another member in time is applied before
 * the first entry of the next leader. The others are lost, and fail at that moment instead of when their time is up.
 */
export class LostProposals {
  readonly #proposals: Proposals
  #requestIds: readonly number[] = []
  #term = 0

  constructor(proposals: Proposals) {
    this.#proposals = proposals
  }

  /** The leader of `term` has ended. @param requestIds all proposals that were sent to it, or to one before it */
  replace(requestIds: readonly number[], term: number): void {
    this.#requestIds = requestIds
    this.#term = term
  }

  /** An entry of `term` has been applied, with all before it. */
  applied(term: number): void {
    if (this.#requestIds.length === 0 || term <= this.#term) return
    // The leader may have passed them on after all: their callers are not told that nothing has happened.
    for (const id of this.#requestIds) this.#proposals.fail(id, new ApiError('timeoutDueToLeaderFail'))
    this.#requestIds = []
  }
}
