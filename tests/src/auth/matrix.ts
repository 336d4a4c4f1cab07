// Which caller may use which RPC while authentication is enabled, as in the newest etcd releases. auth-matrix.test.ts
// and the feature matrix share this table.
import { type ServiceMethod, etcdserverpb, etcdts, healthpb, v3electionpb, v3lockpb } from '@etcd-ts/api'

/** The callers. `reader` may read the keys in `[k, l)`, `writer` may write them, and `plain` has no permissions. */
export const callers = ['nobody', 'forger', 'plain', 'reader', 'writer', 'root'] as const
export type Caller = (typeof callers)[number]

export interface Row {
  readonly method: ServiceMethod
  readonly request: object
  readonly may: readonly Caller[]
  /** Not called as root, because it would then disable authentication, or block on a lock or an election. */
  readonly notAsRoot?: true
  /** For an endless stream: the number of responses to wait for. */
  readonly count?: number
}

const anybody = callers
const users: readonly Caller[] = ['plain', 'reader', 'writer', 'root']
const readers: readonly Caller[] = ['reader', 'root']
const writers: readonly Caller[] = ['writer', 'root']
const root: readonly Caller[] = ['root']

const key = Buffer.from('k')
const rangeEnd = Buffer.from('l')
const range = { request: { case: 'requestRange', value: { key } } }
const put = { request: { case: 'requestPut', value: { key } } }
const nested = { request: { case: 'requestTxn', value: { failure: [put] } } }
const compare = [{ key, targetUnion: { case: 'version', value: 0n } }]
const watch = { requestUnion: { case: 'createRequest', value: { key } } }
const leader = { name: key, key, rev: 1n, lease: 1n }
const { GET, DEACTIVATE } = etcdserverpb.AlarmAction
const NOBODY = { name: 'nobody at all', user: 'nobody at all', role: 'no role' }
const NO_MEMBER = { ID: 1n, peerURLs: ['http://localhost:1'] }

const { AuthService, ClusterService, KVService, LeaseService, MaintenanceService, WatchService } =
  etcdserverpb
const { BackupService, DiagnosticsService, LeasesService, MembershipService } = etcdts
const { HealthService } = healthpb
const { LockService } = v3lockpb
const { ElectionService } = v3electionpb

export const rows: readonly Row[] = [
  { method: KVService.Range, request: { key }, may: readers },
  { method: KVService.Range, request: { key, rangeEnd, serializable: true }, may: readers },
  { method: KVService.Range, request: { key, rangeEnd: Buffer.from('m') }, may: root },
  { method: KVService.RangeStream, request: { key, rangeEnd }, may: readers },
  { method: KVService.RangeStream, request: { key, countOnly: true }, may: readers },
  { method: KVService.Put, request: { key }, may: writers },
  { method: KVService.Put, request: { key, prevKv: true }, may: root },
  { method: KVService.DeleteRange, request: { key, rangeEnd }, may: writers },
  { method: KVService.DeleteRange, request: { key, prevKv: true }, may: root },
  { method: KVService.Txn, request: { compare, success: [range] }, may: readers },
  { method: KVService.Txn, request: { success: [put] }, may: writers },
  { method: KVService.Txn, request: { compare, failure: [put] }, may: root },
  { method: KVService.Txn, request: { success: [nested] }, may: writers },
  { method: KVService.Compact, request: { revision: 1n }, may: root },
  { method: WatchService.Watch, request: watch, may: readers, count: 1 },

  { method: LeaseService.LeaseGrant, request: { TTL: 5n }, may: users },
  { method: LeaseService.LeaseRevoke, request: { ID: 1n }, may: users },
  { method: LeaseService.LeaseTimeToLive, request: { ID: 1n, keys: true }, may: users },
  { method: LeaseService.LeaseTimeToLive, request: { ID: 1n }, may: users },
  { method: LeaseService.LeaseKeepAlive, request: { ID: 1n }, may: users, count: 1 },
  { method: LeaseService.LeaseLeases, request: {}, may: users },

  { method: ClusterService.MemberAdd, request: { peerURLs: ['no URL'] }, may: root },
  { method: ClusterService.MemberRemove, request: NO_MEMBER, may: root },
  { method: ClusterService.MemberUpdate, request: NO_MEMBER, may: root },
  { method: ClusterService.MemberPromote, request: NO_MEMBER, may: root },
  { method: ClusterService.MemberList, request: {}, may: users },

  { method: MaintenanceService.Alarm, request: { action: GET }, may: users },
  { method: MaintenanceService.Alarm, request: { action: DEACTIVATE, alarm: 1 }, may: root },
  { method: MaintenanceService.Status, request: {}, may: users },
  { method: MaintenanceService.Defragment, request: {}, may: root },
  { method: MaintenanceService.Hash, request: {}, may: root },
  { method: MaintenanceService.HashKV, request: {}, may: root },
  { method: MaintenanceService.Snapshot, request: {}, may: root },
  { method: BackupService.V2Changes, request: {}, may: root },
  { method: MaintenanceService.MoveLeader, request: { targetID: 1n }, may: root },
  { method: MaintenanceService.Downgrade, request: { version: 'none' }, may: root },

  { method: AuthService.Authenticate, request: { name: 'nobody at all', password: 'x' }, may: anybody },
  { method: AuthService.AuthStatus, request: {}, may: anybody },
  { method: AuthService.AuthEnable, request: {}, may: root },
  { method: AuthService.AuthDisable, request: {}, may: root, notAsRoot: true },
  { method: AuthService.UserAdd, request: { name: 'root', password: 'x' }, may: root },
  { method: AuthService.UserGet, request: { name: 'root' }, may: root },
  { method: AuthService.UserGet, request: { name: 'reader' }, may: readers },
  { method: AuthService.UserList, request: {}, may: root },
  { method: AuthService.UserDelete, request: NOBODY, may: root },
  { method: AuthService.UserChangePassword, request: { ...NOBODY, password: 'x' }, may: root },
  { method: AuthService.UserGrantRole, request: NOBODY, may: root },
  { method: AuthService.UserRevokeRole, request: NOBODY, may: root },
  { method: AuthService.RoleAdd, request: { name: 'reader' }, may: root },
  { method: AuthService.RoleGet, request: { role: 'writer' }, may: writers },
  { method: AuthService.RoleList, request: {}, may: root },
  { method: AuthService.RoleDelete, request: NOBODY, may: root },
  { method: AuthService.RoleGrantPermission, request: { ...NOBODY, perm: { key } }, may: root },
  { method: AuthService.RoleRevokePermission, request: NOBODY, may: root },

  { method: LockService.Lock, request: { name: key }, may: root, notAsRoot: true },
  { method: LockService.Unlock, request: { key }, may: writers },
  { method: ElectionService.Campaign, request: { name: key }, may: root, notAsRoot: true },
  { method: ElectionService.Leader, request: { name: key }, may: readers },
  { method: ElectionService.Observe, request: { name: Buffer.from('m') }, may: root, notAsRoot: true },
  { method: ElectionService.Proclaim, request: { leader }, may: root },
  { method: ElectionService.Resign, request: { leader }, may: root },

  { method: LeasesService.RevokeEmpty, request: {}, may: users },
  { method: MembershipService.SetWanted, request: NOBODY, may: root },
  { method: DiagnosticsService.Usage, request: {}, may: users },
  { method: DiagnosticsService.Activity, request: {}, may: root },
  { method: DiagnosticsService.History, request: {}, may: users },
  { method: DiagnosticsService.Report, request: {}, may: users },

  { method: HealthService.Check, request: {}, may: anybody },
  { method: HealthService.List, request: {}, may: anybody },
  { method: HealthService.Watch, request: {}, may: anybody, count: 1 },
]
