import { Code } from '@etcd-ts/grpc/call'
import type { CallOptions } from '../caller.ts'
import { type Clock, factorBetween, sleep, TIMER_MS_MAX } from '../clock.ts'
import { withAnySignal } from '../signals.ts'
import type { TransportClient } from '../transport-client.ts'
import { errorOf, EtcdError, inDoubt, type Reason } from './errors.ts'

/** What every call takes. */
export interface Limits {
  /** Ends the call, whatever it is doing. */
  readonly signal?: AbortSignal | undefined
  /** Milliseconds for the whole call, with every attempt. Default: the client's `timeoutMs`. */
  readonly timeoutMs?: number | undefined
}

/** Of a call. */
interface Terms extends Limits {
  /** A member without a leader may answer, too; others refuse at once then, and another one is asked. Default: false. */
  readonly serializable?: boolean | undefined
}

/** An attempt of a call, made through the core. */
type Attempt<Answer> = (options: CallOptions) => Promise<Answer>

/**
 * How often a call may be made while nobody knows what became of an attempt: any number of times, or once, or until the
 * function says from the answer that it was not made because of its own condition.
 */
type Effect<Answer> = 'repeatable' | 'once' | ((answer: Answer) => boolean)

/** Limit for calls of a client that names none. */
export const TIMEOUT_MS = 10_000
const PAUSE_FIRST_MS = 25
const PAUSE_MAX_MS = 500

/** Refusals that pass, beside those that say that a member is unavailable. */
const PASSING: ReadonlySet<Reason> = new Set(['proposalDropped', 'tooManyRequests'])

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
    const returned = Array.from(this.#held, (giveBack) => giveBack())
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
  hold(giveBack: () => Promise<void>): () => void {
    this.#held.add(giveBack)
    return () => this.#held.delete(giveBack)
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
  repeatable<Answer>(terms: Terms | undefined, attempt: Attempt<Answer>): Promise<Answer> {
    return this.#make(terms, attempt, 'repeatable')
  }

  /**
   * Makes a change, and does not make it again when an attempt has ended without an answer.
   *
   * @throws EtcdError whose `outcome` says whether the change may have been made
   */
  once<Answer>(terms: Terms | undefined, attempt: Attempt<Answer>): Promise<Answer> {
    return this.#make(terms, attempt, 'once')
  }

  /**
   * Makes a change that ends the condition that it carries, so that it cannot be made twice: it is sent again when an attempt
   * has ended without an answer. If the condition does not hold then, nobody can tell whether that is our own doing.
   *
   * @param isMade tells from the answer whether the condition held
   * @throws EtcdError as `once` does
   */
  conditional<Answer>(
    limits: Limits | undefined,
    attempt: Attempt<Answer>,
    isMade: (answer: Answer) => boolean,
  ): Promise<Answer> {
    return this.#make(limits, attempt, isMade)
  }

  async #make<Answer>(
    { signal, timeoutMs = this.#timeoutMs, serializable = false }: Terms = {},
    attempt: Attempt<Answer>,
    effect: Effect<Answer>,
  ): Promise<Answer> {
    if (this.#isClosed) throw new EtcdError('closed', 'the client is closed', { code: Code.Cancelled })
    const requireLeader = !serializable
    const endMs = this.clock.monotonicMs() + timeoutMs
    try {
      return await attempt(
        signal === undefined ? { timeoutMs, requireLeader } : { timeoutMs, requireLeader, signal },
      )
    } catch (cause) {
      const error = this.errorOf(cause, signal, effect !== 'repeatable')
      if (!mayRepeat(error, effect)) throw error
      return this.waiting({ signal }, (signal) => {
        return this.#repeat(attempt, effect, error, { signal, endMs, requireLeader })
      })
    }
  }

  /** Goes on after a first attempt that has failed in passing. */
  async #repeat<Answer>(
    attempt: Attempt<Answer>,
    effect: Effect<Answer>,
    first: EtcdError,
    {
      endMs,
      ...options
    }: { readonly signal: AbortSignal; readonly requireLeader: boolean; readonly endMs: number },
  ): Promise<Answer> {
    const { signal } = options
    let last = first
    let isDoubtful = first.outcome === 'unknown'
    for (let pauseMs = PAUSE_FIRST_MS; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MAX_MS)) {
      if (this.clock.monotonicMs() + pauseMs >= endMs) break
      await sleep(this.clock, pauseMs * factorBetween(0.5, 1, this.core.chance), signal)
      try {
        const answer = await attempt({ ...options, timeoutMs: endMs - this.clock.monotonicMs() })
        if (!isDoubtful || typeof effect !== 'function' || effect(answer)) return answer
        break
      } catch (error) {
        last = this.errorOf(error, signal, effect !== 'repeatable')
        isDoubtful ||= last.outcome === 'unknown'
        if (!mayRepeat(last, effect)) break
      }
    }
    throw isDoubtful ? inDoubt(last) : last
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

function mayRepeat({ code, reason, outcome }: EtcdError, effect: Effect<never>): boolean {
  const passes = code === Code.Unavailable || PASSING.has(reason)
  return passes && (effect !== 'once' || outcome === 'failed')
}
