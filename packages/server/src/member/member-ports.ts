import type { Backend, BackendImporter, LmdbBackendOptions } from '@etcd-ts/backend'
import type { Clock, Disk, Scheduler, Random } from '@etcd-ts/platform'
import type { AuditFile } from '../audit/audit.ts'
import type { Logger } from '../log/index.ts'
import type { PeerHttp } from '../membership/peer-http.ts'
import type { Counters } from '../metrics/index.ts'
import type { TransportOptions } from '../peer/peer-context.ts'
import type { PeerTransport } from '../raft/transport.ts'

/** The world around a member. */
export interface MemberPorts {
  readonly disk: Disk
  readonly clock: Clock
  /** Does what takes longer than others should wait. */
  readonly scheduler: Scheduler
  readonly random: Random
  readonly logger: Logger
  readonly metrics: Counters
  /** Default: nothing is audited. */
  readonly auditFile?: AuditFile | undefined
  /** The size at which a segment of the log ends. Default: etcd's. */
  readonly walSegmentBytes?: number
  /** Where the counter of request ids starts, below 2^47. Default: at random. */
  readonly firstRequestCounter?: number | undefined
  readonly openBackend: (options: LmdbBackendOptions) => Backend
  /** Turns the bbolt file of a snapshot into a data file of the backend. */
  readonly importBackend: BackendImporter
  /** Reaches the other members. */
  readonly openTransport: (options: TransportOptions) => PeerTransport
  /** Sends HTTP requests to the other members. */
  readonly peerHttp: PeerHttp
  /** Ends the wait for a data folder that is in use. */
  readonly giveUp?: AbortSignal | undefined
  /** Called when the member has been removed from its cluster: it must be stopped, and never started again. */
  removed(): void
  /** Called when the member cannot go on, after a failed sync or a broken invariant, and has stopped. */
  fatal(error: unknown): void
}
