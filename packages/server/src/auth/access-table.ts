/**
 * Authorization requirements while authentication is enabled, with one row per gRPC method and HTTP route.
 *
 * Access is denied by default: a method without a row prevents the member from starting, and a path without one
 * returns 404.
 */
import { etcdserverpb, etcdts, healthpb, v3electionpb, v3lockpb } from '@etcd-ts/api'

/**
 * The requirement of a gRPC method.
 *
 * - `nothing`: no credentials.
 * - `keys`: permissions on the keys in the request. The service checks reads; `apply/` checks writes.
 * - `user`: any authenticated user. The service may require more, depending on the request.
 * - `root`: the root role.
 * - `rootInLog`: the root role, checked by the service or by `apply/` against the latest state, which this member may
 *   not have applied yet.
 */
export type MethodNeed = 'nothing' | 'keys' | 'user' | 'root' | 'rootInLog'

const { AuthService: Auth, ClusterService: Cluster, KVService: KV, LeaseService: Lease } = etcdserverpb
const { MaintenanceService: Maintenance, WatchService: Watch } = etcdserverpb
const { LockService: Lock } = v3lockpb
const { ElectionService: Election } = v3electionpb
const { HealthService: Health } = healthpb
const { DiagnosticsService: Diagnostics } = etcdts

export const methodNeeds: ReadonlyMap<string, MethodNeed> = new Map<string, MethodNeed>([
  [KV.Range.path, 'keys'],
  [KV.RangeStream.path, 'keys'],
  [KV.Put.path, 'keys'],
  [KV.DeleteRange.path, 'keys'],
  [KV.Txn.path, 'keys'],
  [KV.Compact.path, 'root'],
  [Watch.Watch.path, 'keys'],

  [Lease.LeaseGrant.path, 'user'],
  [Lease.LeaseRevoke.path, 'user'],
  [Lease.LeaseKeepAlive.path, 'keys'],
  [Lease.LeaseTimeToLive.path, 'user'],
  [Lease.LeaseLeases.path, 'user'],

  [Cluster.MemberAdd.path, 'root'],
  [Cluster.MemberRemove.path, 'root'],
  [Cluster.MemberUpdate.path, 'root'],
  [Cluster.MemberPromote.path, 'root'],
  [Cluster.MemberList.path, 'user'],

  [Maintenance.Alarm.path, 'user'],
  [Maintenance.Status.path, 'user'],
  [Maintenance.Defragment.path, 'root'],
  [Maintenance.Hash.path, 'root'],
  [Maintenance.HashKV.path, 'root'],
  [Maintenance.Snapshot.path, 'root'],
  [Maintenance.MoveLeader.path, 'root'],
  [Maintenance.Downgrade.path, 'root'],

  [Auth.Authenticate.path, 'nothing'],
  [Auth.AuthStatus.path, 'nothing'],
  [Auth.AuthEnable.path, 'rootInLog'],
  [Auth.AuthDisable.path, 'rootInLog'],
  [Auth.UserAdd.path, 'rootInLog'],
  [Auth.UserGet.path, 'user'],
  [Auth.UserList.path, 'rootInLog'],
  [Auth.UserDelete.path, 'rootInLog'],
  [Auth.UserChangePassword.path, 'rootInLog'],
  [Auth.UserGrantRole.path, 'rootInLog'],
  [Auth.UserRevokeRole.path, 'rootInLog'],
  [Auth.RoleAdd.path, 'rootInLog'],
  [Auth.RoleGet.path, 'user'],
  [Auth.RoleList.path, 'rootInLog'],
  [Auth.RoleDelete.path, 'rootInLog'],
  [Auth.RoleGrantPermission.path, 'rootInLog'],
  [Auth.RoleRevokePermission.path, 'rootInLog'],

  // These call the services above with their caller's credentials.
  [Lock.Lock.path, 'keys'],
  [Lock.Unlock.path, 'keys'],
  [Election.Campaign.path, 'keys'],
  [Election.Proclaim.path, 'keys'],
  [Election.Leader.path, 'keys'],
  [Election.Observe.path, 'keys'],
  [Election.Resign.path, 'keys'],

  [Diagnostics.Usage.path, 'user'],
  [Diagnostics.Activity.path, 'root'],
  [Diagnostics.History.path, 'user'],
  [Diagnostics.Report.path, 'user'],

  [Health.Check.path, 'nothing'],
  [Health.Watch.path, 'nothing'],
  [Health.List.path, 'nothing'],
])

/**
 * The requirement of a v2 request while v3 authentication is enabled. The v2 API's own users and roles are checked
 * afterwards.
 *
 * - `openV2`: the v2 API is open (see `v2/v2-gate.ts`).
 * - `openV2OrUser`: the v2 API is open, or the request has v3 credentials.
 * - `root`: a v3 user with the root role.
 */
export type V2Need = 'openV2' | 'openV2OrUser' | 'root'

/** A route matches its path and every path below it. */
interface Route {
  readonly path: string
}

export interface V2Route extends Route {
  readonly servedBy: 'v2'
  /** For GET and HEAD. */
  readonly read: V2Need
  readonly write: V2Need
}

export type ClientRoute =
  | V2Route
  | (Route & { readonly servedBy: 'gateway'; readonly needs: 'rowOfMethod' })
  | (Route & {
      readonly servedBy: 'console' | 'health' | 'version' | 'metrics' | 'debugVars'
      readonly needs: 'nothing'
    })

export const clientRoutes: readonly ClientRoute[] = [
  { path: '/v2/keys', servedBy: 'v2', read: 'openV2', write: 'openV2' },
  { path: '/v3', servedBy: 'gateway', needs: 'rowOfMethod' },
  { path: '/v3beta', servedBy: 'gateway', needs: 'rowOfMethod' },
  { path: '/v2/auth', servedBy: 'v2', read: 'openV2', write: 'openV2' },
  { path: '/v2/members', servedBy: 'v2', read: 'openV2OrUser', write: 'root' },
  { path: '/v2/machines', servedBy: 'v2', read: 'openV2OrUser', write: 'root' },
  { path: '/v2/stats', servedBy: 'v2', read: 'openV2OrUser', write: 'root' },
  { path: '/ui', servedBy: 'console', needs: 'nothing' },
  { path: '/health', servedBy: 'health', needs: 'nothing' },
  { path: '/livez', servedBy: 'health', needs: 'nothing' },
  { path: '/readyz', servedBy: 'health', needs: 'nothing' },
  { path: '/version', servedBy: 'version', needs: 'nothing' },
  { path: '/metrics', servedBy: 'metrics', needs: 'nothing' },
  { path: '/debug/vars', servedBy: 'debugVars', needs: 'nothing' },
]

export interface PeerRoute extends Route {
  /**
   * - `peerPort`: any connection. The peer protocol has no users; peer TLS controls who can connect.
   * - `rootOrMember`: root credentials, or the headers with which members identify themselves in Raft requests.
   */
  readonly needs: 'peerPort' | 'rootOrMember'
}

/** The HTTP routes served on peer URLs. The first match wins. */
export const peerRoutes: readonly PeerRoute[] = [
  { path: '/raft', needs: 'peerPort' },
  { path: '/leases', needs: 'peerPort' },
  { path: '/members/promote', needs: 'rootOrMember' },
  { path: '/members', needs: 'peerPort' },
  { path: '/downgrade/enabled', needs: 'peerPort' },
  { path: '/version', needs: 'peerPort' },
]

export function routeOf<Row extends Route>(routes: readonly Row[], path: string): Row | undefined {
  for (const route of routes) {
    const { length } = route.path
    if (path.startsWith(route.path) && (path.length === length || path[length] === '/')) return route
  }
  return undefined
}
