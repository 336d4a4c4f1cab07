import { ApiError } from '@etcd-ts/api'
import type { CallOptions } from '../caller.ts'
import type { Contender } from './contender.ts'
import { freshGrant } from '../lease/fresh-grant.ts'
import type { KeptLease } from '../lease/kept-lease.ts'
import { signalForRelease, withAnySignal } from '../async.ts'
import { TIMER_MS_MAX } from '../clock.ts'
import { LIMITS, optionsShape, type Shape } from '../../options/shape.ts'
import type { TransportClient } from '../transport-client.ts'

/** The options of `Session.open`. */
export interface SessionOptions extends Pick<CallOptions, 'signal'> {
  /** The lease's TTL in seconds. The cluster may grant more, never less. Default: 60. */
  readonly ttlSeconds?: bigint
  /** An existing lease to keep alive; `ttlSeconds` is then ignored. Default: a new lease. */
  readonly leaseId?: bigint
}

const TTL_SECONDS = 60n

/** The options of `CallOptions` that sessions, mutexes and elections accept without naming them. */
const CALL_WORDS = ['requireLeader', 'retryPolicy', 'isChecked']
const OPEN = optionsShape<SessionOptions>(
  'Session.open',
  { signal: 'signal', ttlSeconds: 'number', leaseId: 'any' },
  CALL_WORDS,
)
const CLOSE = limitsShape('Session.close')

/** Checks the options of a method of a session, mutex or election. */
export function limitsShape(call: string): Shape {
  return optionsShape<Pick<CallOptions, 'signal' | 'timeoutMs'>>(call, LIMITS, CALL_WORDS)
}

/**
 * A lease that is kept alive for mutexes and elections. Their keys are deleted when it expires or is revoked.
 *
 * If the process stalls or is partitioned for longer than the TTL, other sessions acquire its locks, possibly before
 * it notices. See `Mutex` for fencing.
 */
export class Session {
  readonly client: TransportClient
  readonly #lease: KeptLease
  readonly #ttlSeconds: bigint

  private constructor(client: TransportClient, lease: KeptLease, ttlSeconds: bigint) {
    this.client = client
    this.#lease = lease
    this.#ttlSeconds = ttlSeconds
  }

  /**
   * Opens a session and starts renewing its lease.
   *
   * @throws ApiError `leaseNotFound` if `leaseId` does not exist, or the error of a request
   */
  static async open(client: TransportClient, settings: SessionOptions = {}): Promise<Session> {
    OPEN.check(settings)
    const { ttlSeconds = TTL_SECONDS, leaseId, ...options } = settings
    const renew = (id: bigint) => client.lease.keepAliveOnce(id, options)
    const granted = await freshGrant(
      client.clock,
      () => (leaseId === undefined ? client.lease.grant({ TTL: ttlSeconds }, options) : renew(leaseId)),
      renew,
    )
    return new Session(client, client.lease.keepAlive(granted.leaseId, { granted }), granted.ttlSeconds)
  }

  get leaseId(): bigint {
    return this.#lease.id
  }

  /** True while the lease cannot have expired. See `KeptLease.live`. */
  get live(): boolean {
    return this.#lease.live
  }

  /** Aborts when the session is lost. Other sessions may hold its locks from then on. */
  get lost(): AbortSignal {
    return this.#lease.lost
  }

  /** Resolves when the session ends: with the error if it was lost, or with undefined after `close` or `orphan`. */
  get done(): Promise<Error | undefined> {
    return this.#lease.ended
  }

  /** Stops renewing the lease without revoking it. It expires after its TTL. */
  orphan(): void {
    this.#lease.stop()
  }

  /**
   * Revokes the lease, which deletes its keys.
   *
   * @param options `timeoutMs` defaults to the lease's TTL
   * @throws the error of the request; the lease then expires after its TTL
   */
  async close(limits: Pick<CallOptions, 'signal' | 'timeoutMs'> = {}): Promise<void> {
    CLOSE.check(limits)
    const { timeoutMs = Number(this.#ttlSeconds) * 1000, signal: given, ...options } = limits
    const signal = signalForRelease(given, this.lost, () => this.orphan())
    try {
      await this.client.lease.revoke(
        { ID: this.leaseId },
        { timeoutMs, ...options, ...(signal && { signal }) },
      )
    } catch (error) {
      if (!(error instanceof ApiError && error.reason === 'leaseNotFound')) throw error
    }
  }

  /**
   * Runs `work` with a signal that aborts when `signal` does, `timeoutMs` passes, or the session is lost.
   *
   * @throws ApiError `sessionExpired` if the session is lost before `work` has finished, `contextDeadlineExceeded`
   *   on timeout, and otherwise whatever `work` throws
   */
  async run<Result>(
    work: (signal: AbortSignal) => Promise<Result>,
    signal: AbortSignal | undefined,
    timeoutMs = Infinity,
  ): Promise<Result> {
    const late = new AbortController()
    const timer =
      timeoutMs > TIMER_MS_MAX ? undefined : this.client.clock.setTimer(timeoutMs, () => late.abort())
    try {
      const result = await withAnySignal([this.lost, signal, late.signal], work)
      if (!this.live) throw this.#expired()
      return result
    } catch (error) {
      if (this.lost.aborted) throw this.#expired()
      throw late.signal.aborted ? new ApiError('contextDeadlineExceeded') : error
    } finally {
      timer?.cancel()
    }
  }

  #expired(): ApiError {
    return new ApiError('sessionExpired', { cause: this.lost.reason })
  }
}

/** Runs a contender's `work` while the session lasts. If it fails, the contender leaves its queue. */
export function contend<Result>(
  session: Session,
  contender: Contender,
  work: (signal: AbortSignal) => Promise<Result>,
  { signal, timeoutMs }: Pick<CallOptions, 'signal' | 'timeoutMs'>,
): Promise<Result> {
  return session.run(work, signal, timeoutMs).catch((error: unknown) => contender.giveUp(error))
}
