import { ApiError } from '@etcd-ts/api'
import { statusText } from '@etcd-ts/client'
import { messageOf } from '@etcd-ts/platform/error-texts'

/** Errors that etcdctl prints as they are. For all others, it prints the whole status. */
const PLAIN = /^(etcdserver: (?!request cancelled)|context |mutex: |election: )/

/** The text that etcdctl prints for the error of a call. */
export function callErrorText(error: unknown): string {
  if (!(error instanceof ApiError) || PLAIN.test(error.message)) return messageOf(error)
  return statusText(error.code, error.message)
}
