import type { Clock } from '@etcd-ts/platform'
import type { Message } from '@etcd-ts/raft'
import type { Logger } from '../log/index.ts'
import type { PeerMetrics, RequestRate } from '../metrics/index.ts'
import type { LocalIdentity } from './compatibility.ts'
import type { DialLimits } from './peer-address.ts'
import type { PeerHttp } from '../membership/peer-http.ts'
import type { PeerTls } from './peer-tls.ts'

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
