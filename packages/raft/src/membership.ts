import { broken } from './invariant.ts'
import { type ConfChange, ConfChangeType, type ConfState, NONE, emptyConfState } from './messages.ts'

/**
 * The voters and learners of a cluster, each in ascending order. It is immutable, and changes by one member at a time,
 * so that any quorum before a change overlaps any quorum after it (dissertation, section 4.1).
 */
export class Membership {
  readonly voters: readonly bigint[]
  readonly learners: readonly bigint[]
  /** Both together. */
  readonly ids: readonly bigint[]

  private constructor(voters: readonly bigint[], learners: readonly bigint[]) {
    this.voters = ascending(voters)
    this.learners = ascending(learners)
    this.ids = ascending([...voters, ...learners])
  }

  /** @throws InvariantError if `state` is a joint configuration, or not a valid one */
  static of(state: ConfState): Membership {
    const { voters, learners } = state
    if (state.votersOutgoing.length > 0 || state.learnersNext.length > 0 || state.autoLeave)
      broken('the snapshot has a joint configuration, which neither etcd nor etcd-ts writes or supports')
    if (voters.length === 0 && learners.length > 0) broken('the snapshot has learners, but no voter')
    if (learners.some((id) => voters.includes(id))) broken('the snapshot has a voter that is also a learner')
    return new Membership(voters, learners)
  }

  toConfState(): ConfState {
    return { ...emptyConfState(), voters: [...this.voters], learners: [...this.learners] }
  }

  /** Returns the membership after a change. @throws InvariantError if no voter would be left */
  after({ type, nodeId }: Pick<ConfChange, 'type' | 'nodeId'>): Membership {
    if (nodeId === NONE || type === ConfChangeType.ConfChangeUpdateNode) return this
    const voters = this.voters.filter((id) => id !== nodeId)
    const learners = this.learners.filter((id) => id !== nodeId)
    if (type === ConfChangeType.ConfChangeAddNode) voters.push(nodeId)
    else if (type === ConfChangeType.ConfChangeAddLearnerNode) learners.push(nodeId)
    else if (type !== ConfChangeType.ConfChangeRemoveNode)
      broken(`a membership change has the unknown type ${String(type)}`)
    if (voters.length === 0) broken('a membership change would leave no voter')
    return new Membership(voters, learners)
  }

  has(id: bigint): boolean {
    return this.ids.includes(id)
  }

  isVoter(id: bigint): boolean {
    return this.voters.includes(id)
  }

  /** Whether more than half of the voters agree. This decides elections, commits and reads. */
  isQuorum(agrees: (id: bigint) => boolean): boolean {
    let count = 0
    for (const id of this.voters) if (agrees(id)) count++
    return 2 * count > this.voters.length
  }
}

function ascending(ids: readonly bigint[]): bigint[] {
  return [...new Set(ids)].sort((one, other) => (one < other ? -1 : 1))
}
