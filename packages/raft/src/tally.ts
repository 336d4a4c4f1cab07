import type { Membership } from './membership.ts'

/** The responses to one round of vote or pre-vote requests. */
export class Tally {
  readonly grants = new Map<bigint, boolean>()

  /** Only a voter's first response counts. */
  record(voter: bigint, isGranted: boolean): void {
    if (!this.grants.has(voter)) this.grants.set(voter, isGranted)
  }

  /**
   * The candidate's own vote is required, since it proves that the term is on its disk. The others could be responses
   * to a request from before a crash.
   */
  isWon(candidate: bigint, membership: Membership): boolean {
    const hasGranted = (voter: bigint): boolean => this.grants.get(voter) === true
    return hasGranted(candidate) && membership.isQuorum(hasGranted)
  }

  isLost(membership: Membership): boolean {
    return !membership.isQuorum((voter) => this.grants.get(voter) !== false)
  }
}
