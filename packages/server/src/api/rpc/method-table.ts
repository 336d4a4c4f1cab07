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
const { DiagnosticsService: Diagnostics, MembershipService: Membership } = etcdts

// prettier-ignore
const rows: readonly Columns[] = [
  // method                    needs        audit      served by   top          load
  [KV.Range,                   'keys',      'denials', 'current',  'counted',   'other'],
  [KV.RangeStream,             'keys',      'denials', 'voters',   'counted',   'other'],
  [KV.Put,                     'keys',      'writes',  'current',  'counted',   'write'],
  [KV.DeleteRange,             'keys',      'writes',  'current',  'counted',   'write'],
  [KV.Txn,                     'keys',      'writes',  'current',  'counted',   'write'],
  [KV.Compact,                 'root',      'writes',  'current',  'counted',   'other'],
  [Watch.Watch,                'keys',      'denials', 'current',  'uncounted', 'other'],

  [Lease.LeaseGrant,           'user',      'writes',  'current',  'counted',   'write'],
  [Lease.LeaseRevoke,          'user',      'writes',  'current',  'counted',   'write'],
  [Lease.LeaseKeepAlive,       'keys',      'denials', 'voters',   'uncounted', 'spared'],
  [Lease.LeaseTimeToLive,      'user',      'denials', 'voters',   'counted',   'other'],
  [Lease.LeaseLeases,          'user',      'denials', 'voters',   'counted',   'other'],

  [Cluster.MemberAdd,          'root',      'writes',  'current',  'counted',   'other'],
  [Cluster.MemberRemove,       'root',      'writes',  'current',  'counted',   'other'],
  [Cluster.MemberUpdate,       'root',      'writes',  'current',  'counted',   'other'],
  [Cluster.MemberPromote,      'root',      'writes',  'current',  'counted',   'other'],
  [Cluster.MemberList,         'user',      'denials', 'voters',   'uncounted', 'other'],
  [Membership.SetWanted,       'root',      'writes',  'current',  'counted',   'other'],

  [Maintenance.Alarm,          'user',      'writes',  'current',  'uncounted', 'other'],
  [Maintenance.Status,         'user',      'denials', 'learners', 'uncounted', 'other'],
  [Maintenance.Defragment,     'root',      'writes',  'voters',   'counted',   'other'],
  [Maintenance.Hash,           'root',      'denials', 'voters',   'counted',   'other'],
  [Maintenance.HashKV,         'root',      'denials', 'voters',   'counted',   'other'],
  [Maintenance.Snapshot,       'root',      'denials', 'learners', 'counted',   'other'],
  [Maintenance.MoveLeader,     'root',      'writes',  'voters',   'counted',   'other'],
  [Maintenance.Downgrade,      'root',      'writes',  'current',  'counted',   'other'],

  [Auth.Authenticate,          'nothing',   'denials', 'current',  'counted',   'other'],
  [Auth.AuthStatus,            'nothing',   'denials', 'current',  'uncounted', 'other'],
  [Auth.AuthEnable,            'rootInLog', 'writes',  'current',  'counted',   'other'],
  [Auth.AuthDisable,           'rootInLog', 'writes',  'current',  'counted',   'other'],
  [Auth.UserAdd,               'rootInLog', 'writes',  'current',  'counted',   'other'],
  [Auth.UserGet,               'user',      'denials', 'current',  'counted',   'other'],
  [Auth.UserList,              'rootInLog', 'denials', 'current',  'counted',   'other'],
  [Auth.UserDelete,            'rootInLog', 'writes',  'current',  'counted',   'other'],
  [Auth.UserChangePassword,    'rootInLog', 'writes',  'current',  'counted',   'other'],
  [Auth.UserGrantRole,         'rootInLog', 'writes',  'current',  'counted',   'other'],
  [Auth.UserRevokeRole,        'rootInLog', 'writes',  'current',  'counted',   'other'],
  [Auth.RoleAdd,               'rootInLog', 'writes',  'current',  'counted',   'other'],
  [Auth.RoleGet,               'user',      'denials', 'current',  'counted',   'other'],
  [Auth.RoleList,              'rootInLog', 'denials', 'current',  'counted',   'other'],
  [Auth.RoleDelete,            'rootInLog', 'writes',  'current',  'counted',   'other'],
  [Auth.RoleGrantPermission,   'rootInLog', 'writes',  'current',  'counted',   'other'],
  [Auth.RoleRevokePermission,  'rootInLog', 'writes',  'current',  'counted',   'other'],

  // These call the services above with their caller's credentials, and are audited and counted there.
  [Lock.Lock,                  'keys',      'none',    'current',  'uncounted', 'other'],
  [Lock.Unlock,                'keys',      'none',    'current',  'uncounted', 'other'],
  [Election.Campaign,          'keys',      'none',    'current',  'uncounted', 'other'],
  [Election.Proclaim,          'keys',      'none',    'current',  'uncounted', 'other'],
  [Election.Leader,            'keys',      'none',    'current',  'uncounted', 'other'],
  [Election.Observe,           'keys',      'none',    'current',  'uncounted', 'other'],
  [Election.Resign,            'keys',      'none',    'current',  'uncounted', 'other'],

  [Diagnostics.Usage,          'user',      'denials', 'learners', 'uncounted', 'other'],
  [Diagnostics.Activity,       'root',      'denials', 'learners', 'uncounted', 'other'],
  [Diagnostics.History,        'user',      'denials', 'learners', 'uncounted', 'other'],
  [Diagnostics.Report,         'user',      'denials', 'learners', 'uncounted', 'other'],

  [Health.Check,               'nothing',   'none',    'voters',   'uncounted', 'other'],
  [Health.Watch,               'nothing',   'none',    'voters',   'uncounted', 'other'],
  [Health.List,                'nothing',   'none',    'voters',   'uncounted', 'other'],
]

/** By path. */
export const methodTable: ReadonlyMap<string, MethodRow> = new Map(
  rows.map(([method, needs, audit, servedBy, top, load]) => [
    method.path,
    { method, needs, audit, servedBy, top, load },
  ]),
)

export function classOf(path: string): MethodClass {
  return methodTable.get(path)?.load ?? 'other'
}
