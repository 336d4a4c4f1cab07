import { ApiError } from '@etcd-ts/api'
import { Code } from '@etcd-ts/grpc/call'
import type { CallOptions, ExtraRetries } from '../caller.ts'
import { type Clock, factorBetween, sleep, TIMER_MS_MAX } from '../clock.ts'
import { withAnySignal } from '../async.ts'
import type { TransportClient } from '../transport-client.ts'
import { errorOf, EtcdError, withUnknownOutcome, type Reason } from './errors.ts'

/** What every call takes. */
export interface Limits {
  /** Ends the call, whatever it is doing. */
  readonly signal?: AbortSignal | undefined
  /** Milliseconds for the whole call, with every attempt. Default: the client's `timeoutMs`. */
  readonly timeoutMs?: number | undefined
}

/** Of a call. */
interface RequestTerms extends Limits {
  /** A member without a leader may answer, too; others refuse at once then, and another one is asked. Default: false. */
  readonly serializable?: boolean | undefined
}

/** An attempt of a call, made through the core. */
type Attempt<Response> = (options: CallOptions) => Promise<Response>

/**
 * How often a call may be made while nobody knows what became of an attempt: any number of times, or once, or until the
 * function says from the answer that it was not made because of its own condition.
 */
type Effect<Response> = 'repeatable' | 'once' | ((response: Response) => boolean)

/** Limit for calls of a client that names none. */
export const TIMEOUT_MS = 10_000
const PAUSE_FIRST_MS = 25
const PAUSE_MAX_MS = 500

/** Refusals that pass, beside those that say that a member is unavailable. */
const TRANSIENT: ReadonlySet<Reason> = new Set(['proposalDropped', 'tooManyRequests'])

/** Makes the calls of the public client through the core: within their limits, and again where that does no harm. */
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

  /** Gives back what is held, and ends all that waits, then the connections. */
  async close(): Promise<void> {
    // First, so that nobody whose lease ends now gets another one.
    this.#isClosed = true
    const returned = Array.from(this.#held, (release) => release())
    for (const abort of this.#waiting) abort.abort()
    await Promise.allSettled(returned)
    this.core.close()
  }

  /**
   * Has something given back when the client is closed.
   *
   * @param giveBack uses the core: the calls here are over then
   * @returns a function that forgets it
   */
  hold(release: () => Promise<void>): () => void {
    this.#held.add(release)
    return () => this.#held.delete(release)
  }

  /**
   * Runs what may wait for long: with a signal that aborts when one of `limits` says so, or the client is closed.
   *
   * @param limits default of `timeoutMs`: none
   * @throws EtcdError when it takes too long, else what `work` throws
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
      throw new EtcdError('contextDeadlineExceeded', 'not in time', { code: Code.DeadlineExceeded })
    } finally {
      timer?.cancel()
      this.#waiting.delete(abort)
    }
  }

  /** The limits of a call that is made of several: each time with what is left of its time. */
  sharedLimits({ signal, timeoutMs = this.#timeoutMs }: Limits = {}): () => Limits {
    const endMs = this.clock.monotonicMs() + timeoutMs
    return () => ({ signal, timeoutMs: endMs - this.clock.monotonicMs() })
  }

  /** Makes a call that does no harm when it is made twice. @throws EtcdError */
  repeatable<Response>(terms: RequestTerms | undefined, attempt: Attempt<Response>): Promise<Response> {
    return this.#make(terms, attempt, 'repeatable')
  }

  /**
   * Makes a change, and does not make it again when an attempt has ended without an answer.
   *
   * @throws EtcdError whose `outcome` says whether the change may have been made
   */
  once<Response>(terms: RequestTerms | undefined, attempt: Attempt<Response>): Promise<Response> {
    return this.#make(terms, attempt, 'once')
  }

  /**
   * Makes a change that ends the condition that it carries, so that it cannot be made twice: it is sent again when an attempt
   * has ended without an answer. If the condition does not hold then, nobody can tell whether that is our own doing.
   *
   * @param isMade tells from the answer whether the condition held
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
    const retry = new Retries(this, effect, signal, this.clock.monotonicMs() + timeoutMs)
    let response: Response
    try {
      response = await attempt(
        signal === undefined
          ? { timeoutMs, requireLeader, retry }
          : { timeoutMs, requireLeader, retry, signal },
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
   * Why a call or a stream has failed.
   *
   * @param signal its own
   * @param changes whether it was to change something
   */
  errorOf(cause: unknown, signal: AbortSignal | undefined, changes = false): EtcdError {
    if (cause instanceof EtcdError) return cause
    const error = errorOf(cause, changes, signal)
    if (!this.#isClosed) return error
    const { code, endpoint, outcome } = error
    return new EtcdError('closed', 'the client is closed', { code, endpoint, outcome })
  }
}

/** The retry policy of one `Etcd` call: exponential backoff on transient errors, until the call's deadline. */
class Retries implements ExtraRetries {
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

  record(cause: unknown): EtcdError {
    const error = this.#calls.errorOf(cause, this.#signal, this.#effect !== 'repeatable')
    this.last = this.last?.outcome === 'unknown' ? withUnknownOutcome(error) : error
    return this.last
  }

  async backOff(cause: unknown): Promise<void> {
    const { clock, core } = this.#calls
    const { code, reason, outcome } = this.record(cause)
    const isTransient = code === Code.Unavailable || TRANSIENT.has(reason)
    const isSafe = this.#effect !== 'once' || outcome === 'failed'
    if (!isTransient || !isSafe || clock.monotonicMs() + this.#pauseMs >= this.#deadlineAtMs) throw cause
    const pauseMs = this.#pauseMs * factorBetween(0.5, 1, core.random)
    this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MAX_MS)
    if (!(await this.#calls.waiting({ signal: this.#signal }, (signal) => sleep(clock, pauseMs, signal))))
      throw new ApiError('contextCanceled')
  }
}
