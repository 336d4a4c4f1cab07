import { ApiError, etcdserverpb } from '@etcd-ts/api'
import type { AuthStore } from '@etcd-ts/auth'
import type { CallContext, Method, StreamCall, StreamMethod, UnaryCall, UnaryMethod } from '@etcd-ts/grpc'
import type { Activity } from '../activity/activity.ts'
import { isCounted } from '../activity/counted-methods.ts'
import type { Audit } from '../audit/audit.ts'
import { methodNeeds } from '../auth/access-table.ts'
import type { Requesters } from '../auth/requesters.ts'
import { failOnRejection, statusOf } from './respond.ts'

export interface AuthorizationParts {
  readonly authStore: Pick<AuthStore, 'isEnabled' | 'checkRoot'>
  readonly requesters: Requesters
  readonly activity: Pick<Activity, 'countRequest'>
  readonly audit?: Pick<Audit, 'identify'> | undefined
}

const { AuthService } = etcdserverpb

/** These requests are unauthenticated and stay in memory until their password check, so their size is limited. */
const AUTHENTICATE_BYTES_MAX = 16 * 1024

/**
 * Enforces `auth/access-table.ts` for each method while authentication is enabled. Permissions on keys are checked by
 * the services, and changes to users and roles at apply time (`apply/auth-applier.ts`). Calls are counted here
 * for `etcdctl top`, because their user is known only now.
 *
 * @throws Error if a method has no row in the table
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
  const { authStore, requesters, audit } = parts
  const check = checkOf(path, parts)
  const activity = isCounted(path) ? parts.activity : undefined
  const isAuthenticate = path === AuthService.Authenticate.path
  const run = (call: UnaryCall, request: Uint8Array): void => {
    audit?.identify(call)
    activity?.countRequest(call)
    check?.(call)
    if (isAuthenticate && authStore.isEnabled && request.length > AUTHENTICATE_BYTES_MAX)
      throw new ApiError('requestTooLarge')
    method.handle(call, request)
  }
  const handle = (call: UnaryCall, request: Uint8Array): void => {
    const learning = requesters.learn(call)
    if (learning !== undefined) {
      const kept = Uint8Array.from(request)
      // A handler that started after the end of its call would never be cancelled.
      failOnRejection(
        call,
        learning.then(() => call.ended || run(call, kept)),
      )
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
  const activity = isCounted(path) ? parts.activity : undefined
  const handle = (call: StreamCall): void => {
    const run = (): void => {
      activity?.countRequest(call)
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

/** Returns the check that precedes every call of a method, if it needs one. */
function checkOf(
  path: string,
  { authStore, requesters }: AuthorizationParts,
): ((call: CallContext) => void) | undefined {
  const need = methodNeeds.get(path)
  if (need === undefined) throw new Error(`${path} has no row in auth/access-table.ts`)
  if (need === 'nothing' || need === 'keys') return undefined
  if (need !== 'root') return (call) => void requesters.of(call)
  return (call) => authStore.checkRoot(requesters.of(call))
}
