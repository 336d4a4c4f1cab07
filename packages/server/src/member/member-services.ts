import type { ServiceTable } from '@etcd-ts/grpc'
import { clientsOf } from '../api/concurrency/caller.ts'
import { electionService } from '../api/concurrency/election.ts'
import { lockService } from '../api/concurrency/lock.ts'
import { activityMethod } from '../api/diagnostics/activity.ts'
import { historyMethod } from '../api/diagnostics/history.ts'
import { reportMethod } from '../api/diagnostics/report.ts'
import { usageMethod } from '../api/diagnostics/usage.ts'
import { authService } from '../api/rpc/auth.ts'
import { clusterService } from '../api/rpc/cluster.ts'
import { dispatch } from '../api/rpc/dispatch.ts'
import { healthService } from '../api/rpc/health.ts'
import { callInstruments } from '../api/rpc/instruments.ts'
import { kvService } from '../api/rpc/kv.ts'
import { leaseService } from '../api/rpc/lease.ts'
import { maintenanceService } from '../api/rpc/maintenance.ts'
import { setWantedMethod } from '../api/rpc/membership.ts'
import { v2ChangesMethod } from '../api/rpc/v2-backup.ts'
import { V2AuthStore } from '../api/v2/auth/auth-store.ts'
import { watchService } from '../api/rpc/watch.ts'
import type { MemberParts } from './parts.ts'

/** Builds the member's gRPC services. The JSON gateway calls the same table. */
export function memberServices(parts: MemberParts): ServiceTable {
  // The lock and election services are in-process clients of the same methods.
  const clientFor = clientsOf(() => ownServices, parts)
  const backupParts = { ...parts, v2Users: new V2AuthStore(parts) }
  const methods = [
    ...kvService(parts),
    ...watchService(parts),
    ...leaseService(parts),
    ...clusterService(parts),
    ...maintenanceService(backupParts),
    v2ChangesMethod(backupParts),
    ...lockService(clientFor, parts),
    ...electionService(clientFor, parts),
    ...authService(parts),
    ...healthService(parts),
    setWantedMethod(parts),
    usageMethod(parts),
    activityMethod(parts),
    historyMethod(parts),
    reportMethod(parts),
  ]
  const ownServices: ServiceTable = dispatch(methods, parts)
  return dispatch(methods, parts, callInstruments(parts))
}
