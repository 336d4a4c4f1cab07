/**
 * Makes the calls of all services: adds the token, repeats failed calls where that is safe, and turns statuses into
 * errors.
 */
import { ApiError } from '@etcd-ts/api'
import {
  Code,
  GrpcError,
  MetadataList,
  type CallOptions as TransportOptions,
  type Transport,
} from '@etcd-ts/grpc/call'
import { AuthRetry, isAuthProblem } from './auth-retry.ts'
import { CallStream, type StreamHandlers, type StreamMethod } from './call-stream.ts'
import {
  type Chance,
  type Clock,
  defaultChance,
  defaultClock,
  factorBetween,
  sleep,
  TIMER_MS_MAX,
} from './clock.ts'
import { clientError, statusText } from './errors.ts'

/** Options of every call. */
export interface CallOptions {
  /** Limit for the whole call: waiting for a connection, every attempt, the pauses between. Default: none. */
  readonly timeoutMs?: number
  /** Ends the call with `contextCanceled`. */
  readonly signal?: AbortSignal
  /** The member refuses the call (`noLeader`) while its cluster has no leader. Default: false. */
  readonly requireLeader?: boolean
}

/** Options of a stream; `requireLeader` also ends it when the leader is lost. */
export type StreamOptions = Pick<CallOptions, 'signal' | 'requireLeader'>

/** A method with one request and one answer, as the api package declares it. */
export interface UnaryMethod<Init, Answer> {
  readonly path: string
  readonly request: { encode(request: Init): Uint8Array }
  readonly response: { decode(bytes: Uint8Array): Answer }
}

/**
 * Whether a call that failed as unavailable may be sent again. `repeatable`: always, since doing it twice does no
 * harm. `once`: only when the member has certainly not seen it.
 */
export type RetryPolicy = 'repeatable' | 'once'

/** One failed attempt of a call, whether or not another follows. */
export interface FailedAttempt {
  readonly target: string
  /** From 0. */
  readonly attempt: number
  /** The status, in the words of `statusText`. */
  readonly text: string
}

/** The token that calls carry when the client has authenticated. */
export interface TokenSource {
  readonly token: string | undefined
  /** True while calls have to wait for `renew`. */
  readonly isFirstMissing: boolean
  /**
   * Gets a token, the first one or because members do not take the old one. A cluster without authentication gives none and wants
   * none.
   *
   * @returns false when there is no user and password to get one with
   * @throws ApiError
   */
  renew(options: CallOptions): Promise<boolean>
}

const ATTEMPTS_MAX = 100
const PAUSE_MS = 25

export interface CallerOptions {
  readonly transport: Transport
  readonly tokens: TokenSource
  /** The name of the cluster or member in `FailedAttempt`. Default: none. */
  readonly target?: string
  readonly onRetry?: ((attempt: FailedAttempt) => void) | undefined
  /** Attempts that follow each other without a pause: as many as reach more than half of the members. Default: 1. */
  readonly quorum?: number
  /** False: only what failed because of its credentials is tried again, and a stream that breaks ends what depends on it. Default: true. */
  readonly retries?: boolean
  readonly clock?: Clock
  readonly chance?: Chance
}

export class Caller {
  readonly clock: Clock
  readonly retries: boolean
  readonly #transport: Transport
  readonly #tokens: TokenSource
  readonly #target: string
  readonly #onRetry: ((attempt: FailedAttempt) => void) | undefined
  readonly #quorum: number
  readonly #chance: Chance
  #metadata: KnownMetadata = { token: undefined }

  constructor(options: CallerOptions) {
    this.clock = options.clock ?? defaultClock
    this.retries = options.retries ?? true
    this.#transport = options.transport
    this.#tokens = options.tokens
    this.#target = options.target ?? ''
    this.#onRetry = options.onRetry
    this.#quorum = options.quorum ?? 1
    this.#chance = options.chance ?? defaultChance
  }

  /**
   * Calls `method`.
   *
   * @throws ApiError for etcd's errors, a timeout and an abort among them; RpcError for any other status
   */
  async call<Init, Answer>(
    method: UnaryMethod<Init, Answer>,
    request: Init,
    policy: RetryPolicy,
    { timeoutMs = Infinity, signal, requireLeader = false }: CallOptions = {},
  ): Promise<Answer> {
    const bytes = method.request.encode(request)
    const { clock } = this
    const deadlineAtMs = timeoutMs > TIMER_MS_MAX ? Infinity : clock.monotonicMs() + timeoutMs
    const ends = { signal, requireLeader, leftMs: () => deadlineAtMs - clock.monotonicMs() }
    if (this.#tokens.isFirstMissing) await this.#tokens.renew({ timeoutMs, ...(signal && { signal }) })
    let authRetry: AuthRetry | undefined
    for (let attempt = 0; ; attempt++) {
      const { token } = this.#tokens
      try {
        return method.response.decode(await this.#send(method.path, bytes, ends))
      } catch (error) {
        if (!(error instanceof GrpcError)) throw clientError(error)
        this.#onRetry?.({ target: this.#target, attempt, text: statusText(error.code, error.message) })
        const failure = clientError(error)
        if (isAuthProblem(failure)) {
          authRetry ??= this.authRetry()
          const options = { timeoutMs: ends.leftMs(), ...(signal && { signal }) }
          if (await authRetry.allows(failure, options, { token })) continue
        }
        const again = mayRetry(error, policy) || (this.#quorum > 1 && isLearners(failure))
        if (!this.retries || attempt + 1 >= ATTEMPTS_MAX || !again) throw failure
        // Once more than half of the members have been asked, waits a little before asking the next.
        if ((attempt + 1) % this.#quorum === 0) await this.#pause(ends.leftMs(), signal)
      }
    }
  }

  /**
   * Opens a stream of `method`, and waits for a connection while there is none. A stream that breaks is not opened
   * again: its owner knows where to go on, and what to do about rejected credentials (`authRetry`).
   *
   * @param handlers may be called before this resolves, when the connection ends at the same moment
   * @throws ApiError or RpcError when `signal` aborts or the client is closed before the stream is open
   */
  async stream<Init, Answer>(
    method: StreamMethod<Init, Answer>,
    handlers: StreamHandlers<Answer>,
    { signal, requireLeader = false }: StreamOptions = {},
  ): Promise<CallStream<Init, Answer>> {
    const stream = new CallStream(method, handlers)
    try {
      if (this.#tokens.isFirstMissing) await this.#tokens.renew({ ...(signal && { signal }) })
      const options = this.#transportOptions({ signal, requireLeader })
      stream.onOpen(await this.#transport.stream(method.path, stream, options))
    } catch (error) {
      throw clientError(error)
    }
    return stream
  }

  /** For one request on a stream: what calls do by themselves when their credentials are rejected. */
  authRetry(): AuthRetry {
    return new AuthRetry(this.#tokens, ({ timeoutMs = Infinity, signal }) => this.#pause(timeoutMs, signal))
  }

  /**
   * Waits before a stream is opened again, at most `pauseMaxMs`, or until `signal` aborts.
   *
   * @param failures streams that broke since a member last answered: each doubles the pause
   */
  async backOff(failures: number, pauseMaxMs: number, signal: AbortSignal): Promise<void> {
    const pauseMs = Math.min(PAUSE_MS * 2 ** failures, pauseMaxMs)
    await sleep(this.clock, pauseMs * factorBetween(0.5, 1, this.#chance), signal)
  }

  #send(path: string, bytes: Uint8Array, ends: Ends): Promise<Uint8Array> {
    return this.#transport.unary(path, bytes, this.#transportOptions(ends, ends.leftMs()))
  }

  /** Made property by property: of every call, so that it counts. */
  #transportOptions(
    { signal, requireLeader }: Pick<Ends, 'signal' | 'requireLeader'>,
    deadlineMs = Infinity,
  ): TransportOptions {
    const options: { -readonly [Name in keyof TransportOptions]: TransportOptions[Name] } = {}
    const metadata = this.#metadataFor(requireLeader)
    if (metadata !== undefined) options.metadata = metadata
    if (signal !== undefined) options.signal = signal
    if (deadlineMs < Infinity) options.deadlineMs = deadlineMs
    return options
  }

  /** The same for all calls with the same token. */
  #metadataFor(requireLeader: boolean): MetadataList | undefined {
    const { token } = this.#tokens
    if (token === undefined && !requireLeader) return undefined
    if (token !== this.#metadata.token) this.#metadata = { token }
    const known = this.#metadata
    if (!requireLeader) return (known.plain ??= MetadataList.from({ token: token! }))
    return (known.withLeader ??= MetadataList.from({
      ...(token !== undefined && { token }),
      hasleader: 'true',
    }))
  }

  /** Waits between two attempts. @throws ApiError when `limitMs` have passed or `signal` aborts */
  async #pause(limitMs: number, signal: AbortSignal | undefined): Promise<void> {
    const pauseMs = PAUSE_MS * factorBetween(0.9, 1.1, this.#chance)
    if (!(await sleep(this.clock, Math.min(pauseMs, limitMs), signal)))
      throw new ApiError('contextCanceled', { cause: signal?.reason })
    if (limitMs <= pauseMs) throw new ApiError('contextDeadlineExceeded')
  }
}

interface KnownMetadata {
  readonly token: string | undefined
  plain?: MetadataList
  withLeader?: MetadataList
}

/** What ends a call before its answer does. */
interface Ends {
  readonly signal: AbortSignal | undefined
  readonly requireLeader: boolean
  readonly leftMs: () => number
}

function mayRetry(error: GrpcError, policy: RetryPolicy): boolean {
  return error.code === Code.Unavailable && (policy === 'repeatable' || error.unprocessed)
}

/** Whether the member has refused the call because it is a learner. Others may take it. */
function isLearners(error: Error): boolean {
  return error instanceof ApiError && error.reason === 'notSupportedForLearner'
}
