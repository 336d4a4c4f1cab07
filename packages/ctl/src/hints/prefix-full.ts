import { statusTable } from '@etcd-ts/api'
import { RpcError } from '@etcd-ts/client'

/** Whether a limit of `--quota-prefix-bytes` has rejected the call. */
export function isPrefixFull(error: unknown): error is RpcError {
  return error instanceof RpcError && error.detail.startsWith(statusTable.prefixQuotaExceeded.text)
}
