import { dirname, join } from 'node:path'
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
 * The log gets its final name when it is complete, because a cluster without these entries has no voter and no leader.
 */
export async function createLog(
  disk: Disk,
  path: string,
  { memberId, clusterId, members, snapshot }: NewLog,
  options: WalOptions = {},
): Promise<void> {
  const draft = `${path}.new`
  if (disk.exists(draft)) removeFolder(disk, draft)
  const metadata = etcdserverpb.Metadata.encode({ NodeID: memberId, ClusterID: clusterId })
  const wal = Wal.create(disk, draft, { ...options, metadata })
  const entries = members.map((member, i) => {
    const type = member.isLearner ? ConfChangeAddLearnerNode : ConfChangeAddNode
    const context = Buffer.from(memberJson(member))
    const data = raftpb.ConfChange.encode({ id: 0n, type, nodeId: member.id, context })
    return { type: raftpb.EntryType.EntryConfChange, term: 1, index: i + 1, data }
  })
  if (entries.length > 0) wal.append({ term: 1, vote: 0n, commit: entries.length }, entries)
  if (snapshot !== undefined) wal.append(undefined, [], snapshot)
  await wal.close()
  disk.rename(draft, path)
  disk.syncDirectoryNow(dirname(path))
}

function removeFolder(disk: Disk, path: string): void {
  for (const name of disk.list(path)) disk.unlink(join(path, name))
  disk.removeDirectory(path)
}
