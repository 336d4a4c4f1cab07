import { Code } from '@etcd-ts/grpc'

const CODES: readonly unknown[] = [Code.Cancelled, Code.DeadlineExceeded, Code.Unavailable]

/** Whether a call timed out, was cancelled or found no working member. During a fault, timing decides which of these happens. */
export function isInterrupted(error: Error & { readonly code?: unknown }): boolean {
  // A deadline that expires in the server may have the code Unknown.
  return CODES.includes(error.code) || error.message.includes('context deadline exceeded')
}
