/** The allowance for gRPC overhead on top of `--max-request-bytes`. */
const OVERHEAD_BYTES = 512 * 1024

/** Returns the size limit for a client's message, which is also that of a watch fragment. */
export function messageBytesMax({ maxRequestBytes }: { readonly maxRequestBytes: number }): number {
  return maxRequestBytes + OVERHEAD_BYTES
}
