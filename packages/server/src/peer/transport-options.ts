import type { Message } from '@etcd-ts/raft'
import type { Cluster } from '../membership/cluster.ts'
import type { Removal } from '../membership/removal.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'

/** The member that a transport is opened for: its identity, and the parts that take in what arrives. */
export interface TransportOptions {
  readonly memberId: bigint
  readonly cluster: Pick<Cluster, 'id' | 'isRemoved'>
  readonly loop: Pick<RaftLoop, 'receive' | 'reportUnreachable' | 'reportGone'>
  readonly snapshotInbox: SnapshotInbox
  readonly removal: Pick<Removal, 'told'>
}

/** Takes in the snapshots of other members. */
export interface SnapshotInbox {
  /** Takes in a `MsgSnap` with its database; resolves once both are safe. @throws when either cannot be used */
  receive(message: Message, database: AsyncIterable<Uint8Array>): Promise<void>
}
