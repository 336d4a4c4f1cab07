import { etcdserverpb, raftpb } from '@etcd-ts/api'
import type { Disk } from '@etcd-ts/platform'
import { type SnapshotRecord, Wal, type WalOptions } from '@etcd-ts/wal'
import { type Member, memberJson } from '../members/member.ts'

const { ConfChangeAddLearnerNode, ConfChangeAddNode } = raftpb.ConfChangeType

/** Whose log it is, and how it begins. */
export interface NewLog {
  readonly memberId: bigint
  readonly clusterId: bigint
  /** The members of a new cluster, by ascending id. None for a member that joins a cluster, whose leader fills its log. */
  readonly members: readonly Member[]
  /** A snapshot that covers the entries for the members. */
  readonly snapshot?: SnapshotRecord
}

/**
 * Creates the log of a member. In a new cluster it begins with an entry for each member, which counts as committed.
 *
 * A crash leaves the whole log or none, because a cluster without these entries has no voter and no leader.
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
