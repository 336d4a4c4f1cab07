import { ApiError, type ErrorReason, etcdserverpb } from '@etcd-ts/api'
import type { AuthStore } from '@etcd-ts/auth'
import type { CallContext, Method, StreamCall, StreamMethod, UnaryCall, UnaryMethod } from '@etcd-ts/grpc'
import type { Audit } from '../audit/audit.ts'
import type { Requesters } from '../auth/requesters.ts'
import { statusOf } from './respond.ts'

export interface AuthorizationParts {
  readonly authStore: Pick<AuthStore, 'checkRoot'>
  readonly requesters: Requesters
  readonly audit?: Pick<Audit, 'identify'> | undefined
}

const { AuthService, ClusterService, KVService, LeaseService, MaintenanceService } = etcdserverpb

/** Calls for administrators, the users with the role `root`. */
const forAdministrators: ReadonlySet<string> = new Set([
  KVService.Compact.path,
  ClusterService.MemberAdd.path,
  ClusterService.MemberRemove.path,
  ClusterService.MemberUpdate.path,
  ClusterService.MemberPromote.path,
  MaintenanceService.Defragment.path,
  MaintenanceService.Downgrade.path,
  MaintenanceService.Hash.path,
  MaintenanceService.HashKV.path,
  MaintenanceService.MoveLeader.path,
  MaintenanceService.Snapshot.path,
])

/** Calls for everybody who has signed in; most look further into the request. */
const forUsers: ReadonlySet<string> = new Set([
  ...Object.values(AuthService)
    .map(({ path }) => path)
    .filter((path) => path !== AuthService.Authenticate.path && path !== AuthService.AuthStatus.path),
  ClusterService.MemberList.path,
  LeaseService.LeaseGrant.path,
  LeaseService.LeaseLeases.path,
  LeaseService.LeaseRevoke.path,
  LeaseService.LeaseTimeToLive.path,
  MaintenanceService.Alarm.path,
  MaintenanceService.Status.path,
])

/** The refusals of some calls have other codes and texts, as in etcd up to 3.5. */
const withPlainErrors: ReadonlySet<string> = new Set([
  MaintenanceService.Defragment.path,
  MaintenanceService.Hash.path,
  MaintenanceService.HashKV.path,
  MaintenanceService.Snapshot.path,
])
const plainReasons: Partial<Record<ErrorReason, ErrorReason>> = {
  userEmpty: 'adminUserEmpty',
  userNotFound: 'adminUserNotFound',
  invalidAuthToken: 'adminInvalidToken',
  permissionDenied: 'adminPermissionDenied',
}

/**
 * Checks, once authentication is on, who may make a call at all. What depends on the keys in a request is checked by its
 * service, and what changes users and roles, where it is applied (`apply/auth-applier.ts`).
 */
export function authorized(
  methods: Iterable<readonly [path: string, method: Method]>,
  parts: AuthorizationParts,
): [path: string, method: Method][] {
  return [...methods].map(([path, method]) => [
    path,
    method.kind === 'stream' ? authorizeStream(path, method, parts) : authorize(path, method, parts),
  ])
}

function authorize(path: string, method: UnaryMethod, parts: AuthorizationParts): UnaryMethod {
  const { requesters, audit } = parts
  const check = checkOf(path, parts)
  const run = (call: UnaryCall, request: Uint8Array): void => {
    audit?.identify(call)
    check?.(call)
    method.handle(call, request)
  }
  const handle = (call: UnaryCall, request: Uint8Array): void => {
    const learning = requesters.learn(call)
    if (learning !== undefined) {
      const kept = Uint8Array.from(request)
      learning.then(() => run(call, kept)).catch((error: unknown) => call.fail(statusOf(error)))
      return
    }
    try {
      run(call, request)
    } catch (error) {
      call.fail(statusOf(error))
    }
  }
  return { kind: 'unary', handle }
}

function authorizeStream(path: string, method: StreamMethod, parts: AuthorizationParts): StreamMethod {
  const { requesters } = parts
  const check = checkOf(path, parts)
  const handle = (call: StreamCall): void => {
    const run = (): void => {
      check?.(call)
      method.handle(call)
    }
    const fail = (error: unknown): void => call.end(statusOf(error))
    const learning = requesters.learn(call)
    if (learning !== undefined) {
      call.pause(true)
      learning
        .then(() => {
          if (call.ended) return
          run()
          call.pause(false)
        })
        .catch(fail)
      return
    }
    try {
      run()
    } catch (error) {
      fail(error)
    }
  }
  return { kind: 'stream', handle }
}

/** What to check before a call, whatever its request is; undefined for nothing. */
function checkOf(
  path: string,
  { authStore, requesters }: AuthorizationParts,
): ((call: CallContext) => void) | undefined {
  if (forUsers.has(path)) return (call) => void requesters.of(call)
  if (!forAdministrators.has(path)) return undefined
  const check = (call: CallContext): void => authStore.checkRoot(requesters.of(call))
  if (!withPlainErrors.has(path)) return check
  return (call) => {
    try {
      check(call)
    } catch (error) {
      const reason = error instanceof ApiError ? plainReasons[error.reason] : undefined
      throw reason === undefined ? error : new ApiError(reason, { cause: error })
    }
  }
}
