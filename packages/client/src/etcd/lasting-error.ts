/** What background work, which has no caller to throw to, does about a failure. */
import type { Log } from '../core/log.ts'
import { Code } from '@etcd-ts/grpc/call'
import { EtcdError } from './errors.ts'

const REFUSALS: ReadonlySet<number> = new Set([
  Code.InvalidArgument,
  Code.PermissionDenied,
  Code.Unauthenticated,
])

/**
 * Whether a retry is pointless: the client is closed, or the request or its user is refused. Anything else, such as an
 * outage or an alarm, may pass.
 */
export function isLasting(error: unknown): boolean {
  if (!(error instanceof EtcdError)) return true
  // Changes of users and roles come to an end.
  if (error.reason === 'authOldRevision') return false
  return isClosed(error) || error.reason === 'invalidValue' || REFUSALS.has(error.code)
}

/** Whether a message exceeded a size limit of gRPC, such as `maxReceiveBytes`. */
export function isOversized(error: unknown): boolean {
  return error instanceof EtcdError && error.message.includes('larger than max')
}

/** Logs that background work has given up, unless that is because something was closed. */
export function warnStopped(log: Log, what: string, error: unknown): void {
  if (!isClosed(error)) log.warn(`${what}: ${String(error)}`)
}

export function isClosed(error: unknown): boolean {
  if (!(error instanceof EtcdError)) return false
  // The second is how a low-level client that was closed directly rejects a request.
  return error.reason === 'closed' || (error.reason === 'cancelled' && error.endpoint === undefined)
}
