import type { ServiceTable } from '@etcd-ts/grpc'
import { audited } from '../audit/audited-methods.ts'
import { clientsOf } from '../concurrency/caller.ts'
import { electionService } from '../concurrency/election.ts'
import { lockService } from '../concurrency/lock.ts'
import { activityMethod } from '../diagnostics/activity.ts'
import { historyMethod } from '../diagnostics/history.ts'
import { reportMethod } from '../diagnostics/report.ts'
import { usageMethod } from '../diagnostics/usage.ts'
import { countingClients } from '../metrics/index.ts'
import { authService } from '../rpc/auth.ts'
import { authorized } from '../rpc/authorization.ts'
import { clusterService } from '../rpc/cluster.ts'
import { guarded } from '../rpc/guard.ts'
import { healthService } from '../rpc/health.ts'
import { kvService } from '../rpc/kv.ts'
import { leaseService } from '../rpc/lease.ts'
import { maintenanceService } from '../rpc/maintenance.ts'
import { watchService } from '../rpc/watch.ts'
import type { MemberParts } from './parts.ts'

/** Builds the member's gRPC services. The JSON gateway calls the same table. */
export function memberServices(parts: MemberParts): ServiceTable {
  // The lock and election services are in-process clients of this table.
  const clientFor = clientsOf(() => services, parts)
  const methods = [
    ...kvService(parts),
    ...watchService(parts),
    ...leaseService(parts),
    ...clusterService(parts),
    ...maintenanceService(parts),
    ...lockService(clientFor, parts),
    ...electionService(clientFor, parts),
    ...authService(parts),
    ...healthService(parts.readiness),
    usageMethod(parts),
    activityMethod(parts),
    historyMethod(parts),
    reportMethod(parts),
  ]
  const services: ServiceTable = new Map(audited(guarded(authorized(methods, parts), parts), parts.audit))
  return countingClients(services, parts.metrics.server.clientRequests)
}
