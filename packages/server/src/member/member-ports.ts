import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Backend, BackendImporter, LmdbBackendOptions } from '@etcd-ts/backend'
import type { Clock, Disk, Network, Scheduler, Random } from '@etcd-ts/platform'
import type { AuditFile } from '../state-machine/audit/audit-file.ts'
import type { Profiler } from '../api/http/pprof.ts'
import type { Logger } from '../common/log/index.ts'
import type { PeerHttp } from '../consensus/membership/peer-http.ts'
import type { Counters } from '../common/metrics/index.ts'
import type { Salvage } from '../self-healing/index.ts'
import type { TransportOptions } from '../transport/peer/peer-context.ts'
import type { PeerTransport } from '../consensus/raft/transport.ts'
import type { Tracing } from '../api/tracing/tracing.ts'

/** Everything a member needs from its environment. The simulation substitutes its own implementations. */
export interface MemberPorts {
  readonly disk: Disk
  readonly clock: Clock
  readonly network?: Network
  /** Does what takes longer than others should wait. */
  readonly scheduler: Scheduler
  readonly random: Random
  readonly logger: Logger
  readonly metrics: Counters
  /** Undefined disables the audit log. */
  readonly auditFile?: AuditFile | undefined
  readonly tracing?: Tracing | undefined
  readonly profiler?: Profiler | undefined
  readonly walSegmentBytes?: number
  /** Whether a write that finds the disk full waits for room. Otherwise it is fatal. Default: true */
  readonly waitsForRoom?: boolean
  /** Overrides `SPACE_CHECK_MS`, so that alarms and defragmentations fit into a short simulation. */
  readonly spaceCheckMs?: number | undefined
  /** Initial value of the request id counter, below 2^47. Random by default. */
  readonly firstRequestCounter?: number | undefined
  readonly openBackend: (options: LmdbBackendOptions) => Backend
  /** Converts the bbolt file of a snapshot into a backend data file. */
  readonly importBackend: BackendImporter
  readonly salvage?: Salvage | undefined
  readonly openTransport: (options: TransportOptions) => PeerTransport
  /** HTTP client for all other requests to peers. */
  readonly peerHttp: PeerHttp
  /** Called when the member has been removed from the cluster. The owner must stop it and never restart it. */
  removed(): void
  /** Called after the member has stopped on an unrecoverable error, such as a failed sync or a violated invariant. */
  fatal(error: unknown): void
}

/** Serves a request to a peer URL. @returns false for an unknown path */
export type PeerHandler = (request: IncomingMessage, response: ServerResponse) => boolean

/** What the supervisor adds for the phases before a member is open. */
export interface PhasePorts {
  /** Aborts when the member is told to stop. */
  readonly stopSignal: AbortSignal
  /** Says what the phase waits for. Anyone who can reach `/readyz` may read it. */
  reportWait(this: void, text: string): void
  /** Serves the peer URLs until the phase ends. */
  servePeers(this: void, handle: PeerHandler): void
}
