import { ApiError } from '@etcd-ts/api'
import type { BackendError } from '@etcd-ts/backend'
import { Code, type Status } from '@etcd-ts/grpc'

/** Sends a client to another member, and leaves the outcome of a write unknown. */
export const CORRUPT_DATABASE: Status = {
  code: Code.Unavailable,
  message: 'etcdserver: the database of this member is corrupt',
}

const permanent = new WeakSet<BackendError>()

/** Records that no other member can repair this corruption, so that a retry would not help. */
export function markPermanent(error: BackendError): void {
  permanent.add(error)
}

/** What a client is told. The error itself may name a key that the client has no permission for. */
export function statusOfCorruption(error: BackendError): Status {
  if (!permanent.has(error)) return CORRUPT_DATABASE
  const { code, message } = new ApiError('corrupt')
  return { code, message }
}
