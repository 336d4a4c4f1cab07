/** Texts of errors. This file can be imported alone, because `etcdctl` would start later with the whole package. */

/** Returns the text of anything that was thrown. */
export function messageOf(thrown: unknown): string {
  return thrown instanceof Error ? firstAttempt(thrown).message : String(thrown)
}

/**
 * When no address of a host name can be reached, Node reports an `AggregateError` without a message, with one error for each.
 *
 * @returns the error of the first address, as in Go; any other error unchanged
 */
export function firstAttempt(error: Error): Error {
  const first: unknown = error instanceof AggregateError && error.message === '' ? error.errors[0] : undefined
  return first instanceof Error ? first : error
}

/** What Go says of an error of the system, by its code: etcd's users and their logs know these words. */
export const systemTexts: Readonly<Record<string, string>> = {
  E2BIG: 'argument list too long',
  EACCES: 'permission denied',
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'connection reset by peer',
  EHOSTUNREACH: 'no route to host',
  ENETUNREACH: 'network is unreachable',
  ENOENT: 'no such file or directory',
  EPIPE: 'broken pipe',
  ETIMEDOUT: 'connection timed out',
}

/** The `code` of the error for a certificate that is not accepted. Its message is in Go's words already. */
export const CERTIFICATE_REJECTED = 'ERR_TLS_CERTIFICATE_REJECTED'
