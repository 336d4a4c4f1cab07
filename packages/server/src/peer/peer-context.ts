import type { Clock } from '@etcd-ts/platform'
import type { Message } from '@etcd-ts/raft'
import type { Logger } from '../log/index.ts'
import type { Cluster } from '../membership/cluster.ts'
import type { PeerHttp } from '../membership/peer-http.ts'
import type { Removal } from '../membership/removal.ts'
import type { PeerMetrics, RequestRate } from '../metrics/index.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'
import type { LocalIdentity } from './compatibility.ts'
import type { DialLimits, PeerTls } from './peer-address.ts'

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

/** What the connections to all other members share. */
export interface PeerContext {
  readonly local: LocalIdentity
  readonly tls: PeerTls | undefined
  readonly limits: DialLimits
  readonly http: PeerHttp
  readonly clock: Clock
  readonly logger: Logger
  /** Appends to all members. */
  readonly appendsSent: RequestRate
  metricsOf(id: bigint): PeerMetrics
  /**
   * Takes in a message that came on a connection with `remoteId`.
   *
   * @throws ProtocolError when it is for another member, or this member does not know the sender
   */
  receive(message: Message, remoteId: bigint): void
  /** Tells Raft, in a later turn: callers may be within one. */
  reportUnreachable(id: bigint): void
  /** Tells Raft that the process of another member has ended. */
  reportGone(id: bigint): void
  /** @param byId the member that says so */
  removedFromCluster(byId: bigint): void
}
