import { ApiError } from '@etcd-ts/api'
import type { Deadline, TokenSource } from './auth-retry.ts'
import type { AuthClient } from './auth.ts'
import { type Clock, TIMER_MS_MAX } from './clock.ts'

/** A user name and password, or an auth token obtained elsewhere. `name` is an alias of `username`. */
export type Credentials =
  | { readonly username: string; readonly password: string }
  | { readonly name: string; readonly password: string }
  | { readonly token: string }

/** Obtains and caches the client's auth token. */
export class Tokens implements TokenSource {
  token: string | undefined
  isFirstMissing: boolean
  readonly #credentials: Credentials | undefined
  readonly #auth: () => AuthClient
  readonly #timeoutMs: number
  readonly #clock: Clock
  /** The authentication in flight. Concurrent calls share it. */
  #renewal: Promise<boolean> | undefined

  /**
   * @param auth a client that sends no token
   * @param timeoutMs timeout for one authentication
   */
  constructor(credentials: Credentials | undefined, auth: () => AuthClient, timeoutMs: number, clock: Clock) {
    this.#credentials = credentials
    this.#auth = auth
    this.#timeoutMs = timeoutMs
    this.#clock = clock
    if (credentials && 'token' in credentials) this.token = credentials.token
    this.isFirstMissing = credentials !== undefined && 'password' in credentials
  }

  renew(options: Deadline): Promise<boolean> {
    const credentials = this.#credentials
    if (!credentials || 'token' in credentials) return Promise.resolve(false)
    const { username = '', name = username }: { username?: string; name?: string } = credentials
    this.#renewal ??= this.#authenticate(name, credentials.password).finally(() => {
      this.#renewal = undefined
    })
    return within(this.#renewal, options, this.#clock)
  }

  async #authenticate(name: string, password: string): Promise<boolean> {
    try {
      const { token } = await this.#auth().authenticate({ name, password }, { timeoutMs: this.#timeoutMs })
      this.token = token
    } catch (error) {
      if (!(error instanceof ApiError && error.reason === 'authNotEnabled')) throw error
      // With authentication disabled no token is needed, and etcd 3.4 rejects a stale one.
      this.token = undefined
    }
    this.isFirstMissing = false
    return true
  }
}

/**
 * Waits for `shared` within one caller's deadline, without cancelling it for the others.
 *
 * @throws ApiError on timeout or cancellation
 */
function within<Result>(
  shared: Promise<Result>,
  { timeoutMs = Infinity, signal }: Deadline,
  clock: Clock,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => end(() => reject(new ApiError('contextCanceled', { cause: signal?.reason })))
    const onTimeout = (): void => end(() => reject(new ApiError('contextDeadlineExceeded')))
    const timer = timeoutMs > TIMER_MS_MAX ? undefined : clock.setTimer(timeoutMs, onTimeout)
    const end = (settle: () => void): void => {
      timer?.cancel()
      signal?.removeEventListener('abort', onAbort)
      settle()
    }
    shared.then(
      (result) => end(() => resolve(result)),
      (error: Error) => end(() => reject(error)),
    )
    if (signal?.aborted === true) onAbort()
    else signal?.addEventListener('abort', onAbort)
  })
}
