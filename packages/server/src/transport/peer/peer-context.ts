import type { ExportFormat } from '@etcd-ts/backend'
import type { Barrier, Clock } from '@etcd-ts/platform'
import type { Message } from '@etcd-ts/raft'
import type { Logger } from '../../common/log/index.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { PeerHttp } from '../../consensus/membership/peer-http.ts'
import type { PeerReleases } from '../../consensus/membership/peer-releases.ts'
import type { Removal } from '../../consensus/membership/removal.ts'
import type { PeerMetrics, RequestRate } from '../../common/metrics/index.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import type { LocalIdentity } from './compatibility.ts'
import type { ForeignPeers } from './foreign-peers.ts'
import type { DialLimits, PeerTls } from './peer-address.ts'

/** The local member as the transport sees it: its identity, and the receivers of incoming messages. */
export interface TransportOptions {
  readonly memberId: bigint
  /** Never hides a failure of Raft: `loop` stops the member itself. */
  readonly barrier: Barrier
  readonly cluster: Pick<Cluster, 'id' | 'isRemoved'>
  readonly loop: Pick<RaftLoop, 'receive' | 'reportUnreachable' | 'reportGone'>
  readonly snapshotInbox: SnapshotInbox
  readonly removal: Pick<Removal, 'reportedBy'>
  readonly peerReleases: Pick<PeerReleases, 'connected'>
  /** Omitted during a repair, which applies no entries. */
  readonly bootstrapRecord?: {
    readonly text: string | undefined
    admits(message: Message, theirs: string | undefined): boolean
  }
}

export interface SnapshotInbox {
  /**
   * Stores a `MsgSnap` and its database, and resolves once both are safely stored.
   *
   * @param database each chunk is valid until the next is requested
   * @throws if either is unusable
   */
  receive(message: Message, database: AsyncIterable<Uint8Array>, format: ExportFormat): Promise<void>
}

export interface PeerContext {
  readonly local: LocalIdentity
  readonly tls: PeerTls | undefined
  readonly limits: DialLimits
  readonly http: PeerHttp
  readonly barrier: Barrier
  /** Its callbacks run behind the barrier, as do the events of every dialled socket. */
  readonly clock: Clock
  readonly logger: Logger
  readonly peerReleases: TransportOptions['peerReleases']
  readonly foreignPeers: ForeignPeers
  /** Rate of `MsgApp` sent, over all peers. */
  readonly appendsSent: RequestRate
  metricsOf(id: bigint): PeerMetrics
  /** @throws ProtocolError if the message is addressed to another member or its sender is unknown */
  receive(message: Message, remoteId: bigint, bootstrapRecord: string | undefined): void
  /** Reports to Raft in a later event-loop iteration, because the caller may be handling a Ready. */
  reportUnreachable(id: bigint): void
  /** Reports to Raft that a peer's process has exited. */
  reportGone(id: bigint): void
  /** @see PeerTransport.largeReads */
  countLargeRead(): void
  /** @param byId the peer that reported the removal */
  removedFromCluster(byId: bigint): void
}
