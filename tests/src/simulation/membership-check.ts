/** Checks that the members of a simulated cluster agree on its membership. */
import { isDeepStrictEqual } from 'node:util'
import { HistoryError, hexOfId } from '@etcd-ts/testkit'
import type { SimCluster } from './sim-cluster.ts'
import type { ClusterMember, Node } from './sim-node.ts'

/** Every method throws `HistoryError`. */
export class MembershipCheck {
  readonly #cluster: SimCluster
  /** Raft's configuration after each entry. */
  readonly #configurations = new Map<number, string>()
  /** Each member's state at its last check, for detecting changes. */
  readonly #seen = new Map<Node, readonly unknown[]>()

  constructor(cluster: SimCluster) {
    this.#cluster = cluster
  }

  /**
   * Checks a member between two entries if, since the last check, it has restarted, received a snapshot or changed
   * its configuration.
   */
  checkIfChanged(node: Node): void {
    const { log, membership } = node.parts.raft
    const now = [membership, node.isReady, node.appliedIndex < log.firstIndex - 1]
    if (this.#seen.get(node)?.every((seen, i) => seen === now[i]) === true) return
    this.#seen.set(node, now)
    this.check(node, node.appliedIndex)
  }

  /**
   * At `index`, a member's Raft configuration must match both its own membership and every other member's
   * configuration.
   */
  check(node: Node, index: number): void {
    const { cluster, raft } = node.parts
    const { log, membership } = raft
    // Raft adopts a snapshot's configuration before the snapshot is installed, and initial members know each other
    // from the start.
    if (index < log.firstIndex - 1 || index < this.#cluster.founders.length) return
    const found = describe(membership.voters, membership.learners)
    const known = this.#configurations.get(index) ?? found
    this.#configurations.set(index, known)
    if (found !== known)
      throw new HistoryError(`after entry ${index} Raft on ${node.name} has ${found}, on others ${known}`)
    // A joining member has fetched the membership from its peers, and is still replaying the log that leads to it.
    if (!node.isReady) return
    const idsOf = (isLearner: boolean): bigint[] =>
      cluster.members().flatMap((member) => (member.isLearner === isLearner ? member.id : []))
    const listed = describe(idsOf(false), idsOf(true))
    if (found !== listed)
      throw new HistoryError(
        `after entry ${index} Raft on ${node.name} has ${found}, its membership ${listed}`,
      )
  }

  /** Checks that all members report the same membership. They must have applied the same entries. */
  compare(): void {
    const cluster = this.#cluster
    const members = cluster.members()
    if (members.some(({ id }) => cluster.removedIds.has(id)))
      throw new HistoryError('a removed member is back')
    for (const member of members) {
      const own = cluster.nodeOf(member)?.parts.cluster.members() ?? []
      if (!isDeepStrictEqual(own.map(published), members.map(published)))
        throw new HistoryError(`${member.name} knows ${showMembers(own)}, others ${showMembers(members)}`)
    }
  }

  /** The stored membership, which restarts and snapshots use, must equal the one in memory. */
  async checkStored(node: Node): Promise<void> {
    const { process, name, parts } = node
    const known = (): string[] =>
      parts.cluster
        .members()
        .map(({ id }) => hexOfId(id))
        .sort()
    const before = known()
    await parts.backend.commit()
    if (process?.isAlive !== true || !isDeepStrictEqual(known(), before)) return
    const stored = process.look((_, backend) =>
      backend.durableRows('members').map(([key]) => Buffer.from(key).toString()),
    )
    if (!isDeepStrictEqual(stored.sort(), before))
      throw new HistoryError(
        `${name} has stored the members ${stored.join(' ')}, and knows ${before.join(' ')}`,
      )
  }
}

function describe(voters: readonly bigint[], learners: readonly bigint[]): string {
  const listed = (ids: readonly bigint[]): string => ids.map(hexOfId).sort().join(' ')
  return `voters [${listed(voters)}] and learners [${listed(learners)}]`
}

/** An initial member's name is in the log, but is missing from snapshots until the member has published it. */
function published(member: ClusterMember): ClusterMember {
  return member.clientUrls.length > 0 ? member : { ...member, name: '' }
}

function showMembers(members: readonly ClusterMember[]): string {
  return members
    .map(({ name, peerUrls, isLearner }) => `${name} ${peerUrls.join()}${isLearner ? ' learner' : ''}`)
    .join('; ')
}
