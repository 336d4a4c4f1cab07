/** One row per gRPC method, which `dispatch.ts` enforces. A method without a row prevents the member from starting. */
import { type ServiceMethod, etcdserverpb, etcdts, healthpb, v3electionpb, v3lockpb } from '@etcd-ts/api'
import type { MethodClass } from '@etcd-ts/grpc'

/**
 * The requirement of a method while authentication is enabled.
 *
 * - `nothing`: no credentials.
 * - `keys`: permissions on the keys in the request. The service checks reads; `apply/` checks writes.
 * - `user`: any authenticated user. The service may require more, depending on the request.
 * - `root`: the root role.
 * - `rootInLog`: the root role, checked by the service or by `apply/` against the latest state, which this member may
 *   not have applied yet.
 */
type MethodNeed = 'nothing' | 'keys' | 'user' | 'root' | 'rootInLog'

export interface MethodRow {
  readonly method: ServiceMethod
  readonly needs: MethodNeed
  /**
   * When a member checks the caller of a unary method. While it is behind, it may not know that authentication has been enabled, a user
   * deleted or a password changed. The first two are for changes, which need a leader in any case. Only those of keys need neither, because `apply/`
   * rejects an outdated requester for them.
   *
   * - `caughtUp`: after a read index, if authentication may be enabled.
   * - `rejoined`: after a read index if it has not caught up since its start.
   * - `onArrival`: with the users and roles that it has.
   */
  readonly checked: 'caughtUp' | 'rejoined' | 'onArrival'
  /** What the audit log records. `writes` includes denials. */
  readonly audit: 'writes' | 'denials' | 'none'
  /**
   * `current`: the voters whose condition serves requests (`api/condition.ts`). The others still serve serializable
   * reads, and learners a serializable Range.
   */
  readonly servedBy: 'current' | 'voters' | 'learners'
  /**
   * Whether `etcdctl top` counts each call. It leaves out monitoring, so that an idle cluster looks idle, and counts
   * each renewal and each new watcher instead of their streams.
   */
  readonly top: 'counted' | 'uncounted'
  /** How its calls share a member or proxy with those of other clients. */
  readonly load: MethodClass
}

type Columns = [
  ServiceMethod,
  MethodNeed,
  MethodRow['checked'],
  MethodRow['audit'],
  MethodRow['servedBy'],
  MethodRow['top'],
  MethodClass,
]

const { AuthService: Auth, ClusterService: Cluster, KVService: KV, LeaseService: Lease } = etcdserverpb
const { MaintenanceService: Maintenance, WatchService: Watch } = etcdserverpb
const { LockService: Lock } = v3lockpb
const { ElectionService: Election } = v3electionpb
const { HealthService: Health } = healthpb
const { BackupService: Backup, DiagnosticsService: Diagnostics } = etcdts
const { LeasesService: Leases, MembershipService: Membership } = etcdts

// prettier-ignore
const rows: readonly Columns[] = [
  // method                    needs        checked      audit      served by   top          load
  [KV.Range,                   'keys',      'onArrival', 'denials', 'current',  'counted',   'other'],
  [KV.RangeStream,             'keys',      'onArrival', 'denials', 'voters',   'counted',   'other'],
  [KV.Put,                     'keys',      'onArrival', 'writes',  'current',  'counted',   'write'],
  [KV.DeleteRange,             'keys',      'onArrival', 'writes',  'current',  'counted',   'write'],
  [KV.Txn,                     'keys',      'onArrival', 'writes',  'current',  'counted',   'write'],
  [KV.Compact,                 'root',      'caughtUp',  'writes',  'current',  'counted',   'other'],
  [Watch.Watch,                'keys',      'onArrival', 'denials', 'current',  'uncounted', 'other'],

  [Lease.LeaseGrant,           'user',      'rejoined',  'writes',  'current',  'counted',   'write'],
  [Lease.LeaseRevoke,          'user',      'rejoined',  'writes',  'current',  'counted',   'write'],
  [Leases.RevokeEmpty,         'user',      'rejoined',  'writes',  'current',  'counted',   'write'],
  [Lease.LeaseKeepAlive,       'keys',      'onArrival', 'denials', 'voters',   'uncounted', 'spared'],
  [Lease.LeaseTimeToLive,      'user',      'onArrival', 'denials', 'voters',   'counted',   'other'],
  [Lease.LeaseLeases,          'user',      'onArrival', 'denials', 'voters',   'counted',   'other'],

  [Cluster.MemberAdd,          'root',      'caughtUp',  'writes',  'current',  'counted',   'other'],
  [Cluster.MemberRemove,       'root',      'caughtUp',  'writes',  'current',  'counted',   'other'],
  [Cluster.MemberUpdate,       'root',      'caughtUp',  'writes',  'current',  'counted',   'other'],
  [Cluster.MemberPromote,      'root',      'caughtUp',  'writes',  'current',  'counted',   'other'],
  [Cluster.MemberList,         'user',      'onArrival', 'denials', 'voters',   'uncounted', 'other'],
  [Membership.SetWanted,       'root',      'caughtUp',  'writes',  'current',  'counted',   'other'],

  [Maintenance.Alarm,          'user',      'caughtUp',  'writes',  'current',  'uncounted', 'other'],
  [Maintenance.Status,         'user',      'onArrival', 'denials', 'learners', 'uncounted', 'other'],
  [Maintenance.Defragment,     'root',      'onArrival', 'writes',  'voters',   'counted',   'other'],
  [Maintenance.Hash,           'root',      'onArrival', 'denials', 'voters',   'counted',   'other'],
  [Maintenance.HashKV,         'root',      'onArrival', 'denials', 'voters',   'counted',   'other'],
  [Maintenance.Snapshot,       'root',      'onArrival', 'denials', 'learners', 'counted',   'other'],
  [Backup.V2Changes,           'root',      'onArrival', 'denials', 'current',  'uncounted', 'other'],
  [Maintenance.MoveLeader,     'root',      'onArrival', 'writes',  'voters',   'counted',   'other'],
  [Maintenance.Downgrade,      'root',      'caughtUp',  'writes',  'current',  'counted',   'other'],

  [Auth.Authenticate,          'nothing',   'onArrival', 'denials', 'current',  'counted',   'other'],
  [Auth.AuthStatus,            'nothing',   'onArrival', 'denials', 'current',  'uncounted', 'other'],
  [Auth.AuthEnable,            'rootInLog', 'caughtUp',  'writes',  'current',  'counted',   'other'],
  [Auth.AuthDisable,           'rootInLog', 'caughtUp',  'writes',  'current',  'counted',   'other'],
  [Auth.UserAdd,               'rootInLog', 'caughtUp',  'writes',  'current',  'counted',   'other'],
  [Auth.UserGet,               'user',      'onArrival', 'denials', 'current',  'counted',   'other'],
  [Auth.UserList,              'rootInLog', 'onArrival', 'denials', 'current',  'counted',   'other'],
  [Auth.UserDelete,            'rootInLog', 'caughtUp',  'writes',  'current',  'counted',   'other'],
  [Auth.UserChangePassword,    'rootInLog', 'caughtUp',  'writes',  'current',  'counted',   'other'],
  [Auth.UserGrantRole,         'rootInLog', 'caughtUp',  'writes',  'current',  'counted',   'other'],
  [Auth.UserRevokeRole,        'rootInLog', 'caughtUp',  'writes',  'current',  'counted',   'other'],
  [Auth.RoleAdd,               'rootInLog', 'caughtUp',  'writes',  'current',  'counted',   'other'],
  [Auth.RoleGet,               'user',      'onArrival', 'denials', 'current',  'counted',   'other'],
  [Auth.RoleList,              'rootInLog', 'onArrival', 'denials', 'current',  'counted',   'other'],
  [Auth.RoleDelete,            'rootInLog', 'caughtUp',  'writes',  'current',  'counted',   'other'],
  [Auth.RoleGrantPermission,   'rootInLog', 'caughtUp',  'writes',  'current',  'counted',   'other'],
  [Auth.RoleRevokePermission,  'rootInLog', 'caughtUp',  'writes',  'current',  'counted',   'other'],

  // These call the services above with their caller's credentials, and are audited and counted there.
  [Lock.Lock,                  'keys',      'onArrival', 'none',    'current',  'uncounted', 'other'],
  [Lock.Unlock,                'keys',      'onArrival', 'none',    'current',  'uncounted', 'other'],
  [Election.Campaign,          'keys',      'onArrival', 'none',    'current',  'uncounted', 'other'],
  [Election.Proclaim,          'keys',      'onArrival', 'none',    'current',  'uncounted', 'other'],
  [Election.Leader,            'keys',      'onArrival', 'none',    'current',  'uncounted', 'other'],
  [Election.Observe,           'keys',      'onArrival', 'none',    'current',  'uncounted', 'other'],
  [Election.Resign,            'keys',      'onArrival', 'none',    'current',  'uncounted', 'other'],

  [Diagnostics.Usage,          'user',      'onArrival', 'denials', 'learners', 'uncounted', 'other'],
  [Diagnostics.Activity,       'root',      'onArrival', 'denials', 'learners', 'uncounted', 'other'],
  [Diagnostics.History,        'user',      'onArrival', 'denials', 'learners', 'uncounted', 'other'],
  [Diagnostics.Report,         'user',      'onArrival', 'denials', 'learners', 'uncounted', 'other'],

  [Health.Check,               'nothing',   'onArrival', 'none',    'voters',   'uncounted', 'other'],
  [Health.Watch,               'nothing',   'onArrival', 'none',    'voters',   'uncounted', 'other'],
  [Health.List,                'nothing',   'onArrival', 'none',    'voters',   'uncounted', 'other'],
]

/** By path. */
export const methodTable: ReadonlyMap<string, MethodRow> = new Map(
  rows.map(([method, needs, checked, audit, servedBy, top, load]) => [
    method.path,
    { method, needs, checked, audit, servedBy, top, load },
  ]),
)

export function classOf(path: string): MethodClass {
  return methodTable.get(path)?.load ?? 'other'
}
