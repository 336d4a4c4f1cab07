import type { BackendImporter } from '@etcd-ts/backend'
import type { Clock, Disk, Scheduler } from '@etcd-ts/platform'
import type { Logger } from '../../common/log/index.ts'
import type { Counters } from '../../common/metrics/index.ts'
import type { PeerHttp } from '../../consensus/membership/peer-http.ts'
import type { PeerTransport } from '../../consensus/raft/transport.ts'
import type { TransportOptions } from '../../transport/peer/peer-context.ts'
import type { Salvage } from './lost-rows.ts'

/** What the repair of a stopped member needs of `MemberPorts` and `PhasePorts`, which describe the fields. */
export interface RepairPorts {
  readonly disk: Disk
  readonly clock: Clock
  readonly scheduler: Scheduler
  readonly logger: Logger
  readonly metrics: Counters
  readonly importBackend: BackendImporter
  readonly salvage?: Salvage | undefined
  readonly openTransport: (options: TransportOptions) => PeerTransport
  readonly peerHttp: PeerHttp
  readonly stopSignal: AbortSignal
  removed(): void
  reportWait(this: void, text: string): void
  servePeers(this: void, handle: PeerTransport['handle']): void
}
