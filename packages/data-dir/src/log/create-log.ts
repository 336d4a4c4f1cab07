import { etcdserverpb, raftpb } from '@etcd-ts/api'
import type { Disk } from '@etcd-ts/platform'
import { type SnapshotRecord, Wal, type WalOptions } from '@etcd-ts/wal'
import { type Member, memberJson } from '../members/member.ts'

const { ConfChangeAddLearnerNode, ConfChangeAddNode } = raftpb.ConfChangeType

export interface NewLog {
  readonly memberId: bigint
  readonly clusterId: bigint
  /** The members of a new cluster, by ascending id. Empty for a joining member, which gets its log from the leader. */
  readonly members: readonly Member[]
  /** A snapshot that covers the bootstrap entries. */
  readonly snapshot?: SnapshotRecord
}

/**
 * Creates a member's WAL. In a new cluster it starts with one committed bootstrap entry per member.
 *
 * Creation is atomic, because a cluster without those entries has no voters and can never elect a leader.
 */
export async function createLog(
  disk: Disk,
  path: string,
  { memberId, clusterId, members, snapshot }: NewLog,
  options: WalOptions = {},
): Promise<void> {
  const metadata = etcdserverpb.Metadata.encode({ NodeID: memberId, ClusterID: clusterId })
  const entries = members.map((member, i) => {
    const type = member.isLearner ? ConfChangeAddLearnerNode : ConfChangeAddNode
    const context = Buffer.from(memberJson(member))
    const data = raftpb.ConfChange.encode({ id: 0n, type, nodeId: member.id, context })
    return { type: raftpb.EntryType.EntryConfChange, term: 1, index: i + 1, data }
  })
  const hardState = { term: 1, vote: 0n, commit: entries.length }
  const content = entries.length === 0 ? {} : { content: { entries, hardState, snapshot } }
  await Wal.create(disk, path, { ...options, metadata, ...content }).close()
}
