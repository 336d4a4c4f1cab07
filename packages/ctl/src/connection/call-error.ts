import { ApiError } from '@etcd-ts/api'
import { statusText } from '@etcd-ts/client'
import { messageOf } from '@etcd-ts/platform/error-texts'

/** Errors for which etcdctl prints only the message. For all others, it prints the whole gRPC status. */
const PLAIN = /^(etcdserver: (?!request cancelled)|context |mutex: |election: )/

export function callErrorText(error: unknown): string {
  if (!(error instanceof ApiError) || PLAIN.test(error.message)) return messageOf(error)
  return statusText(error.code, error.message)
}
