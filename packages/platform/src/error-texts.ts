/** A separate entry point, because importing the whole package would slow the startup of `etcdctl`. */

export function messageOf(thrown: unknown): string {
  return thrown instanceof Error ? firstAttempt(thrown).message : String(thrown)
}

/**
 * When all addresses of a hostname fail, Node throws an `AggregateError` with an empty message and one error per
 * address.
 *
 * @returns the error for the first address, as Go does; any other error unchanged
 */
export function firstAttempt(error: Error): Error {
  const first: unknown = error instanceof AggregateError && error.message === '' ? error.errors[0] : undefined
  return first instanceof Error ? first : error
}

/** Go's messages for errno codes, which etcd users and their log filters already know. */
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

/** The `code` of a certificate verification error. Its message is already worded as in Go. */
export const CERTIFICATE_REJECTED = 'ERR_TLS_CERTIFICATE_REJECTED'

/** The `code` of a failure to connect through an HTTP proxy. */
export const TUNNEL_FAILED = 'ERR_TUNNEL_FAILED'
