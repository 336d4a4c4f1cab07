/** Decides whether to retry a request after a member has rejected its auth token. */
import { ApiError, type ErrorReason } from '@etcd-ts/api'

/** Bounds a wait. */
export interface Deadline {
  readonly timeoutMs?: number | undefined
  readonly signal?: AbortSignal | undefined
}

/** Bounds the wait for a new token. */
export interface RenewOptions extends Deadline {
  /** Whether to authenticate again after a failure that may pass, such as a change of leader. Default: false. */
  readonly persists?: boolean
}

/** Supplies the auth token that requests carry. */
export interface TokenSource {
  readonly token: string | undefined
  /** The name and password as an HTTP `Basic` header, if the client has them. */
  readonly basic?: string | undefined
  /** True until the first authentication has succeeded. Requests must call `renew` first. */
  readonly isFirstMissing: boolean
  /**
   * Authenticates and stores the new token. If authentication is disabled in the cluster, clears the token instead.
   *
   * @returns false if the client has no password to authenticate with
   * @throws ApiError
   */
  renew(options: RenewOptions): Promise<boolean>
}

/** Bounds the retries of one request while users and roles keep changing. */
const OLD_REVISIONS_MAX = 100
/** Bounds the new tokens of a request that persists. In an outage, even a new token can expire before it is used. */
const RENEWALS_MAX = 3

/**
 * Errors that a new token fixes. An empty user means that authentication was still disabled when the client
 * authenticated.
 */
const TOKEN_PROBLEMS: ReadonlySet<ErrorReason> = new Set([
  'invalidAuthToken',
  'adminInvalidToken',
  'userEmpty',
  'adminUserEmpty',
])

/**
 * The auth retries of one request. A request that fails authentication has had no effect, so writes are retried too.
 */
export class AuthRetry {
  readonly #tokens: TokenSource
  readonly #pause: (options: Deadline) => Promise<void>
  #renewals = 0
  #oldRevisions = 0

  /** @param pause a short delay with jitter */
  constructor(tokens: TokenSource, pause: (options: Deadline) => Promise<void>) {
    this.#tokens = tokens
    this.#pause = pause
  }

  /**
   * Renews the token if `error` requires it.
   *
   * @param sent the token that the request carried. Default: the current one
   * @returns whether to retry the request
   * @throws ApiError or RpcError if the credentials are rejected or no member responds
   */
  async allows(
    error: Error,
    options: RenewOptions,
    sent: Pick<TokenSource, 'token'> = this.#tokens,
  ): Promise<boolean> {
    const { token } = sent
    if (!isAuthProblem(error, token)) return false
    if (error.reason === 'authOldRevision') {
      if (++this.#oldRevisions > OLD_REVISIONS_MAX) return false
      // Without jitter, each retry could arrive just after the next change in a series of auth changes.
      if (this.#oldRevisions > 1) await this.#pause(options)
      // Only a JWT embeds an auth revision. For a certificate or a simple token, the member uses its current
      // revision.
      if (token?.split('.').length !== 3) return true
    } else if (++this.#renewals > (options.persists === true ? RENEWALS_MAX : 1)) {
      return false
    }
    // A concurrent call may already have renewed the token.
    return token !== this.#tokens.token || this.#tokens.renew(options)
  }
}

/**
 * Whether the token is missing or invalid, or users and roles changed while the request was in flight.
 *
 * @param token the one that the request carried
 */
export function isAuthProblem(error: Error, token: string | undefined): error is ApiError {
  if (!(error instanceof ApiError)) return false
  // Without a token, a request has the permissions of its client certificate, so its user is not reported as empty.
  if (error.reason === 'permissionDenied') return token === undefined
  return error.reason === 'authOldRevision' || TOKEN_PROBLEMS.has(error.reason)
}
