/** Decides whether a request is sent again after a member has rejected its credentials. */
import { ApiError, type ErrorReason } from '@etcd-ts/api'

/** Bounds a wait. */
export interface Deadline {
  readonly timeoutMs?: number | undefined
  readonly signal?: AbortSignal | undefined
}

/** Supplies the auth token that requests carry. */
export interface TokenSource {
  readonly token: string | undefined
  /** True until the first authentication has succeeded. Requests must call `renew` first. */
  readonly isFirstMissing: boolean
  /**
   * Authenticates and stores the new token. If authentication is disabled in the cluster, clears the token instead.
   *
   * @returns false if the client has no password to authenticate with
   * @throws ApiError
   */
  renew(options: Deadline): Promise<boolean>
}

/** Repetitions of one request while users and roles keep changing. */
const OLD_REVISIONS_MAX = 100

/** Without a user, there was no token, because authentication was off when the client asked for one. */
const TOKEN_PROBLEMS: ReadonlySet<ErrorReason> = new Set([
  'invalidAuthToken',
  'adminInvalidToken',
  'userEmpty',
  'adminUserEmpty',
])

/** The retries of one request. A request with one of these errors has had no effect, so that writes are repeated, too. */
export class AuthRetry {
  readonly #tokens: TokenSource
  readonly #pause: (options: Deadline) => Promise<void>
  #isRenewed = false
  #oldRevisions = 0

  /** @param pause waits a little, for a time that is partly random */
  constructor(tokens: TokenSource, pause: (options: Deadline) => Promise<void>) {
    this.#tokens = tokens
    this.#pause = pause
  }

  /**
   * Gets a new token if `error` calls for one.
   *
   * @param sent the token that the request carried. Default: the current one
   * @returns whether to send the request again
   * @throws ApiError or RpcError when the user is rejected or no member answers
   */
  async allows(
    error: Error,
    options: Deadline,
    sent: Pick<TokenSource, 'token'> = this.#tokens,
  ): Promise<boolean> {
    const { token } = sent
    if (!isAuthProblem(error)) return false
    if (error.reason === 'authOldRevision') {
      if (++this.#oldRevisions > OLD_REVISIONS_MAX) return false
      // Without a pause, every repetition could arrive just behind the next change of the same administrator.
      if (this.#oldRevisions > 1) await this.#pause(options)
      // Only a JWT contains a revision. With a certificate or a simple token, the member uses its current one.
      if (token?.split('.').length !== 3) return true
    } else {
      if (this.#isRenewed) return false
      this.#isRenewed = true
    }
    // Another call may have got a new token meanwhile.
    return token !== this.#tokens.token || this.#tokens.renew(options)
  }
}

/** Whether the member wants a newer token, or users and roles have changed while the request was on its way. */
export function isAuthProblem(error: Error): error is ApiError {
  return error instanceof ApiError && (error.reason === 'authOldRevision' || TOKEN_PROBLEMS.has(error.reason))
}
