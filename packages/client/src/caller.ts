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
import { AuthRetry, type Deadline, isAuthProblem, type TokenSource } from './auth-retry.ts'
import { CallStream, type StreamHandlers, type StreamMethod } from './call-stream.ts'
import {
  type Random,
  type Clock,
  defaultRandom,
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
  /** @internal */
  readonly retry?: ExtraRetries | undefined
}

/** Lets `Etcd` retry failures that `Client` reports to its caller. */
export interface ExtraRetries {
  /** Backs off and resolves if the request should be sent again. Otherwise rejects, which ends the call. */
  backOff(error: unknown): Promise<void>
}

/** Options of a stream; `requireLeader` also ends it when the leader is lost. */
export type StreamOptions = Pick<CallOptions, 'signal' | 'requireLeader'>

/** A method with one request and one answer, as the api package declares it. */
export interface UnaryMethod<Init, Response> {
  readonly path: string
  readonly request: { encode(request: Init): Uint8Array }
  readonly response: { decode(bytes: Uint8Array): Response }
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
  readonly random?: Random
}

export class Caller {
  readonly clock: Clock
  readonly retries: boolean
  readonly #transport: Transport
  readonly #tokens: TokenSource
  readonly #target: string
  readonly #onRetry: ((attempt: FailedAttempt) => void) | undefined
  readonly #quorum: number
  readonly #random: Random
  #metadata: KnownMetadata = { token: undefined }

  constructor(options: CallerOptions) {
    this.clock = options.clock ?? defaultClock
    this.retries = options.retries ?? true
    this.#transport = options.transport
    this.#tokens = options.tokens
    this.#target = options.target ?? ''
    this.#onRetry = options.onRetry
    this.#quorum = options.quorum ?? 1
    this.#random = options.random ?? defaultRandom
  }

  /**
   * Calls `method`.
   *
   * @throws ApiError for etcd's errors, a timeout and an abort among them; RpcError for any other status
   */
  async call<Init, Response>(
    method: UnaryMethod<Init, Response>,
    request: Init,
    policy: RetryPolicy,
    { timeoutMs = Infinity, signal, requireLeader = false, retry }: CallOptions = {},
  ): Promise<Response> {
    const bytes = method.request.encode(request)
    const { clock } = this
    const deadlineAtMs = timeoutMs > TIMER_MS_MAX ? Infinity : clock.monotonicMs() + timeoutMs
    const call: Call = { policy, signal, requireLeader, deadlineAtMs, failures: 0, authRetry: undefined }
    for (;;) {
      let token: string | undefined
      try {
        if (this.#tokens.isFirstMissing) await this.#tokens.renew(this.#remaining(call))
        token = this.#tokens.token
        const options = this.#transportOptions(call, deadlineAtMs - clock.monotonicMs())
        return method.response.decode(await this.#transport.unary(method.path, bytes, options))
      } catch (error) {
        await this.#prepareRetry(call, error, token).catch((failure: unknown) => {
          if (retry === undefined) throw failure
          call.failures = 0
          call.authRetry = undefined
          return retry.backOff(failure)
        })
      }
    }
  }

  /**
   * Renews the token or backs off, so that a failed request can be sent again.
   *
   * @param token the one that the request carried
   * @throws the call's error if the request must not be retried
   */
  async #prepareRetry(call: Call, error: unknown, token: string | undefined): Promise<void> {
    const failure = clientError(error)
    if (!(error instanceof GrpcError)) throw failure
    const attempt = call.failures++
    this.#onRetry?.({ target: this.#target, attempt, text: statusText(error.code, error.message) })
    if (isAuthProblem(failure)) {
      call.authRetry ??= this.authRetry()
      if (await call.authRetry.allows(failure, this.#remaining(call), { token })) return
    }
    const isRetryable = mayRetry(error, call.policy) || (this.#quorum > 1 && isFromLearner(failure))
    if (!this.retries || call.failures >= ATTEMPTS_MAX || !isRetryable) throw failure
    // Fail over without delay until a majority of the endpoints has been tried.
    if (call.failures % this.#quorum === 0) await this.#pause(this.#remaining(call))
  }

  #remaining({ deadlineAtMs, signal }: Call): Deadline {
    return { timeoutMs: deadlineAtMs - this.clock.monotonicMs(), signal }
  }

  /**
   * Opens a stream of `method`, and waits for a connection while there is none. A stream that breaks is not opened
   * again: its owner knows where to go on, and what to do about rejected credentials (`authRetry`).
   *
   * @param handlers may be called before this resolves, when the connection ends at the same moment
   * @throws ApiError or RpcError when `signal` aborts or the client is closed before the stream is open
   */
  async stream<Init, Response>(
    method: StreamMethod<Init, Response>,
    handlers: StreamHandlers<Response>,
    { signal, requireLeader = false }: StreamOptions = {},
  ): Promise<CallStream<Init, Response>> {
    const stream = new CallStream(method, handlers)
    try {
      if (this.#tokens.isFirstMissing) await this.#tokens.renew({ signal })
      const options = this.#transportOptions({ signal, requireLeader })
      stream.onOpen(await this.#transport.stream(method.path, stream, options))
    } catch (error) {
      throw clientError(error)
    }
    return stream
  }

  /** For one request on a stream: what calls do by themselves when their credentials are rejected. */
  authRetry(): AuthRetry {
    return new AuthRetry(this.#tokens, (deadline) => this.#pause(deadline))
  }

  /**
   * Waits before a stream is opened again, at most `pauseMaxMs`, or until `signal` aborts.
   *
   * @param failures streams that broke since a member last answered: each doubles the pause
   */
  async backOff(failures: number, pauseMaxMs: number, signal: AbortSignal): Promise<void> {
    const pauseMs = Math.min(PAUSE_MS * 2 ** failures, pauseMaxMs)
    await sleep(this.clock, pauseMs * factorBetween(0.5, 1, this.#random), signal)
  }

  /** Made property by property: of every call, so that it counts. */
  #transportOptions(
    { signal, requireLeader }: Pick<Call, 'signal' | 'requireLeader'>,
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
  async #pause({ timeoutMs = Infinity, signal }: Deadline): Promise<void> {
    const pauseMs = PAUSE_MS * factorBetween(0.9, 1.1, this.#random)
    if (!(await sleep(this.clock, Math.min(pauseMs, timeoutMs), signal)))
      throw new ApiError('contextCanceled', { cause: signal?.reason })
    if (timeoutMs <= pauseMs) throw new ApiError('contextDeadlineExceeded')
  }
}

interface KnownMetadata {
  readonly token: string | undefined
  plain?: MetadataList
  withLeader?: MetadataList
}

/** The state of one unary call across its attempts. */
interface Call {
  readonly policy: RetryPolicy
  readonly signal: AbortSignal | undefined
  readonly requireLeader: boolean
  readonly deadlineAtMs: number
  failures: number
  authRetry: AuthRetry | undefined
}

function mayRetry(error: GrpcError, policy: RetryPolicy): boolean {
  return error.code === Code.Unavailable && (policy === 'repeatable' || error.unprocessed)
}

/** Whether the member has refused the call because it is a learner. Others may take it. */
function isFromLearner(error: Error): boolean {
  return error instanceof ApiError && error.reason === 'notSupportedForLearner'
}
