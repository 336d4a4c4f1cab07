import type { LogPosition, RestoreOptions } from '@etcd-ts/data-dir'
import type { GrpcClient } from '@etcd-ts/grpc'
import type { MemberPorts, PhasePorts } from '../member-ports.ts'

export type Connection = Pick<GrpcClient, 'unary' | 'close'>

/** What one member can contribute to `--restore-from`. */
export interface RestoreSource {
  /** That of its data of the replaced cluster, or 0. */
  readonly oldRevision: number
  /** Whether the CORRUPT alarm names this member. Undefined if its data has no such alarm. */
  readonly isCorrupt?: boolean | undefined
  /** Its WAL, if that is readable. It ends beyond `position` if the member's database cannot apply it. */
  readonly log?:
    | { readonly memberId: string; readonly last: LogPosition; readonly isIntact: boolean }
    | undefined
  /** The voters of each membership that may have acknowledged the latest writes. */
  readonly voterIds?: readonly (readonly string[])[] | undefined
  /** How far its state reaches. Undefined while it has none. */
  position(): LogPosition | undefined
  /** Tells its file from those of other members. Undefined while it has none. */
  fingerprint?(): string | undefined
  /** Creates the data directory of a cluster with a new id, and with this member as its only one. */
  restore(target: Pick<RestoreOptions, 'dataDir' | 'firstRevision' | 'replacedIds'>): Promise<void>
}

export interface AutoPorts extends MemberPorts, PhasePorts {
  /** Opens a gRPC connection to another member, with this member's certificate for that kind of URL. */
  connect(url: string, kind: 'peer' | 'client'): Connection
  /** For a simulation: the real sources read and write databases on the system's disk. */
  readonly openSource?: (hasOldData: boolean) => RestoreSource | undefined
}
