import { ApiError, errorTable } from '@etcd-ts/api'
import { type CallContext, Code, GrpcError } from '@etcd-ts/grpc'
import { isAtLeast } from './version.ts'

/**
 * The error with which a learner rejects a unary call. etcd changed its code in 3.6, and the Go client retries a write
 * at another endpoint only if the code is that of its own release.
 */
export function learnerErrorFor({ metadata }: CallContext): Error {
  return isAtLeast(`${metadata.get('client-api-version')}.0`, 6)
    ? new GrpcError(Code.FailedPrecondition, errorTable.notSupportedForLearner.text)
    : new ApiError('notSupportedForLearner')
}
