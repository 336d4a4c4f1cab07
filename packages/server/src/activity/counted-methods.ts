import { etcdserverpb, etcdts, healthpb, v3electionpb, v3lockpb } from '@etcd-ts/api'

const { AuthService, ClusterService, LeaseService, MaintenanceService, WatchService } = etcdserverpb

const uncounted: ReadonlySet<string> = new Set(
  [
    // Monitoring: an idle cluster should look idle to those who watch it.
    MaintenanceService.Status,
    MaintenanceService.Alarm,
    ClusterService.MemberList,
    AuthService.AuthStatus,
    ...Object.values(healthpb.HealthService),
    ...Object.values(etcdts.DiagnosticsService),
    // These count as the requests that the member makes for their caller.
    ...Object.values(v3lockpb.LockService),
    ...Object.values(v3electionpb.ElectionService),
    // These count each renewal and each new watcher.
    LeaseService.LeaseKeepAlive,
    WatchService.Watch,
  ].map(({ path }) => path),
)

/** Whether each call of a method counts as a request. */
export function isCounted(path: string): boolean {
  return !uncounted.has(path)
}
