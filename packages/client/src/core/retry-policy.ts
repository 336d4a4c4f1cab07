/** Which failures are worth another attempt, and who decides. */
import { Code } from '@etcd-ts/grpc/call'

/**
 * How persistent a unary call is. `Caller` fails over by itself where that is safe for any caller, and asks the policy
 * about every other failure.
 */
export interface RetryPolicy {
  /** Whether the request is idempotent although its method is not, such as a transaction that only reads. */
  readonly isRepeatable: boolean
  /** Without this limit, a call fails over and tries to authenticate until its deadline. @internal */
  readonly attemptsMax?: number
  /** Told of an attempt after which the call fails over without asking. @internal */
  record?(error: unknown): unknown
  /** Backs off and resolves if the request should be sent again. Otherwise rejects, which ends the call. */
  backOff(error: unknown): Promise<void>
}

/** The policy of `Client`, which is that of etcd's Go client. `Etcd` has its own, in etcd/calls.ts. */
export const FAILOVER_ONLY: RetryPolicy = {
  isRepeatable: false,
  attemptsMax: 100,
  backOff: (error) => Promise.reject(error),
}

/** An error of either client. */
interface Failure {
  readonly code: number
  readonly reason?: string
}

/** Whether the cluster's present state caused the failure, so that the same request may succeed later. */
export function isTransient({ code, reason }: Failure): boolean {
  return (
    code === Code.Unavailable ||
    code === Code.DeadlineExceeded ||
    reason === 'proposalDropped' ||
    reason === 'tooManyRequests'
  )
}
