import type { ServiceTable } from '@etcd-ts/grpc'
import { clientsOf } from '../concurrency/caller.ts'
import { electionService } from '../concurrency/election.ts'
import { lockService } from '../concurrency/lock.ts'
import { activityMethod } from '../diagnostics/activity.ts'
import { historyMethod } from '../diagnostics/history.ts'
import { reportMethod } from '../diagnostics/report.ts'
import { usageMethod } from '../diagnostics/usage.ts'
import { authService } from '../rpc/auth.ts'
import { clusterService } from '../rpc/cluster.ts'
import { dispatch } from '../rpc/dispatch.ts'
import { healthService } from '../rpc/health.ts'
import { callInstruments } from '../rpc/instruments.ts'
import { kvService } from '../rpc/kv.ts'
import { leaseService } from '../rpc/lease.ts'
import { maintenanceService } from '../rpc/maintenance.ts'
import { setWantedMethod } from '../rpc/membership.ts'
import { watchService } from '../rpc/watch.ts'
import type { MemberParts } from './parts.ts'

/** Builds the member's gRPC services. The JSON gateway calls the same table. */
export function memberServices(parts: MemberParts): ServiceTable {
  // The lock and election services are in-process clients of the same methods.
  const clientFor = clientsOf(() => ownServices, parts)
  const methods = [
    ...kvService(parts),
    ...watchService(parts),
    ...leaseService(parts),
    ...clusterService(parts),
    ...maintenanceService(parts),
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
