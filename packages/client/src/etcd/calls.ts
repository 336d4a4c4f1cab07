import { ApiError } from '@etcd-ts/api'
import { Code } from '@etcd-ts/grpc/call'
import type { CallOptions } from '../core/caller.ts'
import { isTransient, type RetryPolicy } from '../core/retry-policy.ts'
import { type Clock, deadlineOf, factorBetween, sleep, TIMER_MS_MAX } from '../core/clock.ts'
import { withAnySignal } from '../core/async.ts'
import type { TransportClient } from '../core/transport-client.ts'
import { errorOf, EtcdError, withUnknownOutcome } from './errors.ts'
import { withUnavailable } from './unavailable.ts'

/** The cancellation and timeout options that every call of `Etcd` accepts. */
export interface Limits {
  /** Cancels the call, which then rejects with `contextCanceled`. */
  readonly signal?: AbortSignal | undefined
  /** Timeout for the whole call in milliseconds, including retries. Default: the client's `timeoutMs`. */
  readonly timeoutMs?: number | undefined
}

interface RequestTerms extends Limits {
  /**
   * Lets a member without a leader serve the request. Otherwise it rejects immediately and the client fails over.
   * Default: false.
   */
  readonly serializable?: boolean | undefined
}

/** Sends the request through the low-level client. It must pass `options` on, because they carry the retry policy. */
type Attempt<Response> = (options: CallOptions) => Promise<Response>

/**
 * Whether a request may be retried after an unknown outcome: always (`repeatable`), never (`once`), or because it is
 * conditional, in which case the function tells from the response whether the condition held.
 */
type Effect<Response> = 'repeatable' | 'idempotent' | 'once' | ((response: Response) => boolean)

/** The default of `EtcdOptions.timeoutMs`. */
export const TIMEOUT_MS = 10_000
const PAUSE_FIRST_MS = 25
const PAUSE_MAX_MS = 500

/** The statuses that unavailable endpoints may explain. */
const UNANSWERED: ReadonlySet<number> = new Set([Code.Unavailable, Code.DeadlineExceeded, Code.Cancelled])

/**
 * Runs the requests of `Etcd` on the low-level client (`core`), adding default timeouts, a retry policy and
 * EtcdErrors.
 */
export class Calls {
  readonly core: TransportClient
  readonly clock: Clock
  readonly #timeoutMs: number
  readonly #held = new Set<() => Promise<void>>()
  readonly #waiting = new Set<AbortController>()
  #isClosed = false

  constructor(core: TransportClient, timeoutMs: number) {
    this.clock = core.clock
    this.core = core
    this.#timeoutMs = timeoutMs
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Releases held resources and cancels all waits, then closes the connections. */
  async close(): Promise<void> {
    // Set first, so that a recipe whose lease is revoked below cannot grant another.
    this.#isClosed = true
    const returned = Array.from(this.#held, (release) => release())
    for (const abort of this.#waiting) abort.abort()
    await Promise.allSettled(returned)
    this.core.close()
  }

  /**
   * Registers a resource to release when the client is closed.
   *
   * @param release must use `core` directly, because this object rejects calls by then
   * @returns a function that unregisters it
   */
  hold(release: () => Promise<void>): () => void {
    this.#held.add(release)
    return () => this.#held.delete(release)
  }

  /**
   * Runs a long wait with a signal that aborts on cancellation, on timeout, or when the client is closed. There is no
   * default timeout.
   *
   * @throws EtcdError on timeout; otherwise whatever `work` throws
   */
  async waiting<Result>(
    { signal, timeoutMs = Infinity }: Limits,
    work: (signal: AbortSignal) => Promise<Result>,
  ): Promise<Result> {
    const abort = new AbortController()
    let isLate = false
    const onTimeout = (): void => {
      isLate = true
      abort.abort()
    }
    const timer = timeoutMs > TIMER_MS_MAX ? undefined : this.clock.setTimer(timeoutMs, onTimeout)
    this.#waiting.add(abort)
    if (this.#isClosed) abort.abort()
    try {
      return await withAnySignal([signal, abort.signal], work)
    } catch (error) {
      if (!isLate) throw error
      throw this.explained(
        new EtcdError('contextDeadlineExceeded', 'deadline exceeded', { code: Code.DeadlineExceeded }),
      )
    } finally {
      timer?.cancel()
      this.#waiting.delete(abort)
    }
  }

  /** Shares one deadline among several requests. The returned function yields the time that remains. */
  sharedLimits({ signal, timeoutMs = this.#timeoutMs }: Limits = {}): () => Limits {
    const endMs = deadlineOf(this.clock, timeoutMs)
    return () => ({ signal, timeoutMs: endMs - this.clock.monotonicMs() })
  }

  /**
   * Sends a read, or a request whose effect nobody relies on unless it succeeds.
   *
   * @throws EtcdError
   */
  repeatable<Response>(terms: RequestTerms | undefined, attempt: Attempt<Response>): Promise<Response> {
    return this.#make(terms, attempt, 'repeatable')
  }

  /**
   * Sends a write that may be applied twice.
   *
   * @throws EtcdError as `once` does
   */
  idempotent<Response>(limits: Limits | undefined, attempt: Attempt<Response>): Promise<Response> {
    return this.#make(limits, attempt, 'idempotent')
  }

  /**
   * Sends a write. It is never retried after an attempt with an unknown outcome.
   *
   * @throws EtcdError whose `outcome` says whether the write may have been applied
   */
  once<Response>(terms: RequestTerms | undefined, attempt: Attempt<Response>): Promise<Response> {
    return this.#make(terms, attempt, 'once')
  }

  /**
   * Sends a write that invalidates its own condition and so cannot be applied twice. It is retried even after an
   * attempt with an unknown outcome. If the condition then fails, the outcome remains unknown.
   *
   * @param succeeded whether the condition held, according to the response
   * @throws EtcdError as `once` does
   */
  conditional<Response>(
    limits: Limits | undefined,
    attempt: Attempt<Response>,
    succeeded: (response: Response) => boolean,
  ): Promise<Response> {
    return this.#make(limits, attempt, succeeded)
  }

  async #make<Response>(
    { signal, timeoutMs = this.#timeoutMs, serializable = false }: RequestTerms = {},
    attempt: Attempt<Response>,
    effect: Effect<Response>,
  ): Promise<Response> {
    if (this.#isClosed) throw new EtcdError('closed', 'the client is closed', { code: Code.Cancelled })
    const requireLeader = !serializable
    const retry = new Retries(this, effect, signal, deadlineOf(this.clock, timeoutMs))
    let response: Response
    try {
      response = await attempt(
        signal === undefined
          ? { timeoutMs, requireLeader, isChecked: true, retryPolicy: retry }
          : { timeoutMs, requireLeader, isChecked: true, retryPolicy: retry, signal },
      )
    } catch (cause) {
      throw retry.record(cause)
    }
    // After an attempt with an unknown outcome, a failed condition may be the effect of that very attempt.
    if (retry.last?.outcome === 'unknown' && typeof effect === 'function' && !effect(response))
      throw retry.last
    return response
  }

  /**
   * Converts the failure of a call or stream to an EtcdError.
   *
   * @param signal the call's signal
   * @param changes whether the call was a write
   */
  errorOf(cause: unknown, signal: AbortSignal | undefined, changes = false): EtcdError {
    if (cause instanceof EtcdError) return cause
    const error = errorOf(cause, changes, signal)
    if (!this.#isClosed) return UNANSWERED.has(error.code) ? this.explained(error) : error
    const { code, endpoint, outcome } = error
    return new EtcdError('closed', 'the client is closed', { code, endpoint, outcome })
  }

  /** Adds the endpoints that are unavailable to an error that they may have caused. */
  explained(error: EtcdError): EtcdError {
    return withUnavailable(error, this.core)
  }
}

/** The retry policy of one `Etcd` call: exponential backoff on transient errors, until the call's deadline. */
class Retries implements RetryPolicy {
  /** The latest failure. Once any attempt has had an unknown outcome, so has every later failure. */
  last: EtcdError | undefined
  readonly #calls: Calls
  readonly #effect: Effect<never>
  readonly #signal: AbortSignal | undefined
  readonly #deadlineAtMs: number
  #pauseMs = PAUSE_FIRST_MS

  constructor(calls: Calls, effect: Effect<never>, signal: AbortSignal | undefined, deadlineAtMs: number) {
    this.#calls = calls
    this.#effect = effect
    this.#signal = signal
    this.#deadlineAtMs = deadlineAtMs
  }

  get isRepeatable(): boolean {
    return this.#effect === 'repeatable' || this.#effect === 'idempotent'
  }

  record(cause: unknown): EtcdError {
    const error = this.#calls.errorOf(cause, this.#signal, this.#effect !== 'repeatable')
    this.last = this.last?.outcome === 'unknown' ? withUnknownOutcome(error) : error
    return this.last
  }

  async backOff(cause: unknown): Promise<void> {
    const { clock, core } = this.#calls
    const error = this.record(cause)
    const isSafe = this.#effect !== 'once' || error.outcome === 'failed'
    if (!isTransient(error) || !isSafe || clock.monotonicMs() + this.#pauseMs >= this.#deadlineAtMs)
      throw cause
    const pauseMs = this.#pauseMs * factorBetween(0.5, 1, core.random)
    this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MAX_MS)
    if (!(await this.#calls.waiting({ signal: this.#signal }, (signal) => sleep(clock, pauseMs, signal))))
      throw new ApiError('contextCanceled')
  }
}
