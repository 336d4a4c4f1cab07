import type { etcdserverpb, etcdts } from '@etcd-ts/api'
import type { ClusterFacts, ExaminedMember, Remedy } from './finding-types.ts'
import type { MemberFacts } from './member-facts.ts'

export interface RespondingMember extends ExaminedMember {
  readonly endpoint: string
  readonly facts: MemberFacts
}

export type LeaseCounts = Pick<etcdts.ReportResponse, 'leases' | 'leasesWithoutKeys'>

/** An endpoint at which a member of another cluster has responded. */
export type ForeignEndpoint = etcdts.ForeignPeer & { readonly memberId: bigint }

export interface Difference {
  readonly members: readonly [ExaminedMember, ExaminedMember]
  readonly evidence: 'revision' | 'hash'
}

export interface Comparison {
  /** Whether there was more than one store of a voter to compare. */
  readonly hasPairs: boolean
  readonly differences: readonly Difference[]
  /** The largest group of members with equal hashes; empty if no two have. */
  readonly matching: readonly ExaminedMember[]
  /** The requests that failed, by member ID. */
  readonly errors: ReadonlyMap<bigint, Error>
}

/** What takes further requests to find out. Without it, findings rest on estimates and name no clients. */
export interface Details {
  readonly comparison?: Comparison
  readonly foreignEndpoints?: readonly ForeignEndpoint[]
  /** Stands in for the figures of a report. */
  readonly leases?: LeaseCounts | undefined
  /** How many revisions a compaction can keep and still free enough. */
  readonly keptRevisions?: number | undefined
  /** Likewise for the fullest limited prefix. Undefined if a compaction would free little of it. */
  readonly prefixKeptRevisions?: number | undefined
  readonly activities?: readonly etcdts.ActivityResponse[]
}

/** What several checks need to know: who leads, and who is out of touch. */
export class ClusterView {
  readonly facts: ClusterFacts
  readonly details: Details
  readonly responding: readonly RespondingMember[]
  readonly voters: readonly ExaminedMember[]
  /** Undefined if there is none, or if the client cannot reach it. */
  readonly leader: RespondingMember | undefined
  /** The members that neither the client nor their peers hear from. */
  readonly down: readonly ExaminedMember[]
  /** The members that respond and are in touch with the leader, which comes first. Empty without a quorum. */
  readonly working: readonly RespondingMember[]

  constructor(facts: ClusterFacts, details: Details = {}) {
    this.details = details
    this.facts = facts
    this.responding = facts.members.filter((member): member is RespondingMember => member.facts !== undefined)
    this.voters = facts.members.filter(({ isLearner }) => !isLearner)
    // A deposed leader may not know it yet, but its successor has committed more.
    this.leader = highest(
      this.responding.filter(({ facts }) => facts.isLeader),
      ({ facts }) => facts.committedIndex,
    )
    this.down = facts.members.filter((member) => member.facts === undefined && !this.#isHeard(member))
    const hasQuorum = !facts.isListed || this.spareVoters(this.down) >= 0
    const followers = this.responding.filter((member) => this.#follows(member))
    this.working = hasQuorum ? [...(this.leader ? [this.leader] : []), ...followers] : []
  }

  /** All members hold the same data, so in a mixed cluster a member of etcd-ts speaks for those of etcd. */
  get report(): etcdts.ReportResponse | undefined {
    return [...this.working, ...this.responding].find(({ facts }) => facts.report)?.facts.report
  }

  /** A member that is cut off may still report an alarm that has been cleared. */
  alarms(type: etcdserverpb.AlarmType): etcdts.ReportedAlarm[] {
    const members = this.working.length > 0 ? this.working : this.responding
    return members.flatMap(({ facts }) => facts.alarms).filter((alarm) => alarm.type === type)
  }

  get leases(): LeaseCounts {
    return this.report ?? this.details.leases ?? { leases: 0, leasesWithoutKeys: 0 }
  }

  get quorum(): number {
    return Math.floor(this.voters.length / 2) + 1
  }

  /** How many more voters may fail, apart from `failed`. */
  spareVoters(failed: readonly ExaminedMember[]): number {
    return this.voters.filter((voter) => !failed.includes(voter)).length - this.quorum
  }

  /** A command for `member`, by default any working voter. None without a quorum, as it would not work. */
  remedy(
    purpose: Remedy['purpose'],
    args: readonly string[],
    member = this.working.find(({ isLearner }) => !isLearner),
  ): Remedy[] {
    return member === undefined || this.working.length === 0
      ? []
      : [{ purpose, args, endpoint: member.endpoint }]
  }

  #follows({ id, facts }: RespondingMember): boolean {
    const isCutOff = this.leader?.facts.peers?.some((peer) => peer.id === id && !peer.isConnected) ?? false
    return facts.hasLeader && !facts.isLeader && !isCutOff
  }

  /**
   * Whether the cluster hears from a member that the client cannot reach. The connections of a frozen member stay open
   * for a while, so traffic is the better evidence. Followers have none with each other.
   */
  #isHeard({ id }: ExaminedMember): boolean {
    return this.responding.some(({ facts, earlier }) => {
      const [now, before] = [facts, earlier].map((state) => state?.peers?.find((peer) => peer.id === id))
      if (now === undefined) return false
      if (this.leader === undefined && facts.hasLeader) return now.isConnected
      return before !== undefined && now.receivedBytes > before.receivedBytes
    })
  }
}

export function isStalled({ phase, facts }: ExaminedMember): boolean {
  return facts?.report?.isStalled === true || phase?.startsWith('stalled') === true
}

/** The first item with the highest measure. */
export function highest<Item>(items: readonly Item[], measure: (item: Item) => number): Item | undefined {
  return items.toSorted((a, b) => measure(b) - measure(a))[0]
}
