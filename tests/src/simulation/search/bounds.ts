import { ConfChangeType } from '@etcd-ts/raft'
import type { Change } from '@etcd-ts/raft/simulation'

/** How often each kind of event may still happen. Ending a fault is free. */
export type Budget = Partial<
  Record<
    | 'timeout'
    | 'heartbeat'
    | 'proposal'
    | 'change'
    | 'compaction'
    | 'stall'
    | 'crash'
    | 'partition'
    | 'delay'
    | 'diskCopy',
    number
  >
>

export interface Bounds {
  /** The first of them starts as the leader of term 2, with two entries. */
  readonly founders: number
  /** The membership changes, in the order in which they are proposed. */
  readonly changes?: readonly Change[]
  readonly preVote?: boolean
  /** The only member whose disk, process and links have faults. Default: all. */
  readonly faulty?: number
  readonly budget: Budget
}

const changeOf =
  (type: ConfChangeType) =>
  (nodeId: bigint): Change => ({ type, nodeId })
const add = changeOf(ConfChangeType.ConfChangeAddNode)
const remove = changeOf(ConfChangeType.ConfChangeRemoveNode)

const faults = { stall: 1, crash: 1, partition: 1 }
const elections = { founders: 3, budget: { timeout: 2, proposal: 1, stall: 1, crash: 1, delay: 1 } }
const growth = { founders: 3, changes: [add(4n), add(5n)], budget: { timeout: 1, proposal: 1, ...faults } }
const shrinkage = { ...growth, founders: 5, changes: [remove(5n), remove(4n)] }
const snapshots = { founders: 3, budget: { timeout: 1, proposal: 3, heartbeat: 1, compaction: 1, ...faults } }
const diskCopies = {
  founders: 3,
  budget: { timeout: 1, proposal: 2, heartbeat: 2, compaction: 1, partition: 1, diskCopy: 1 },
}

/** The searches of CI. */
export const shortBounds: Record<string, Bounds> = {
  elections: { ...elections, faulty: 3, budget: { ...elections.budget, partition: 1 } },
  diskCopies: { ...diskCopies, faulty: 1 },
}

/** The searches that the long run adds. */
export const longBounds: Record<string, Bounds> = {
  allElections: elections,
  allPreVotes: { ...elections, preVote: true },
  threeElections: { ...elections, faulty: 3, budget: { ...elections.budget, timeout: 3, crash: 2 } },
  growth: { ...growth, faulty: 3 },
  leaderInGrowth: { ...growth, faulty: 1 },
  shrinkage: { ...shrinkage, faulty: 3 },
  snapshots: { ...snapshots, faulty: 1 },
  followerInSnapshots: { ...snapshots, faulty: 3 },
  allDiskCopies: diskCopies,
}
