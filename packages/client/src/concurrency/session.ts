import { ApiError } from '@etcd-ts/api'
import type { CallOptions } from '../caller.ts'
import type { KeptLease } from '../lease/kept-lease.ts'
import { withAnySignal } from '../async.ts'
import type { TransportClient } from '../transport-client.ts'

/** The lease of a session. */
export interface SessionOptions extends Pick<CallOptions, 'signal'> {
  /** Default: 60. Members may grant more, never less. */
  readonly ttlSeconds?: bigint
  /** An existing lease, which makes `ttlSeconds` meaningless. Default: a new lease. */
  readonly leaseId?: bigint
}

const TTL_SECONDS = 60n

/**
 * A lease that is kept alive as long as its owner lives. The keys of its mutexes and elections end with it.
 *
 * If the process stalls or is cut off for longer than the lease lives, members give its locks to others. The process
 * may notice that too late: see `Mutex` for how to guard whatever two holders must not do at once.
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
   * Opens a session, with a lease that it renews from now on.
   *
   * @throws ApiError `leaseNotFound` for a lease that does not exist; whatever a call throws
   */
  static async open(
    client: TransportClient,
    { ttlSeconds = TTL_SECONDS, leaseId, ...options }: SessionOptions = {},
  ): Promise<Session> {
    const askedMs = client.clock.monotonicMs()
    const { ID, TTL } =
      leaseId === undefined
        ? await client.lease.grant({ TTL: ttlSeconds }, options)
        : await client.lease.keepAliveOnce(leaseId, options)
    const lease = client.lease.keepAlive(ID, { granted: { ttlSeconds: TTL, askedMs } })
    return new Session(client, lease, TTL)
  }

  get leaseId(): bigint {
    return this.#lease.id
  }

  /** True while the lease has certainly not expired. See `KeptLease.live`. */
  get live(): boolean {
    return this.#lease.live
  }

  /** Aborts when the session is lost: others may hold its locks now. */
  get lost(): AbortSignal {
    return this.#lease.lost
  }

  /**
   * Resolves when the session has ended: with the reason for its loss, or undefined when it was closed or orphaned.
   */
  get done(): Promise<Error | undefined> {
    return this.#lease.ended
  }

  /** Stops renewing the lease, which then expires by itself. */
  orphan(): void {
    this.#lease.stop()
  }

  /**
   * Ends the session, its lease and all keys of the lease.
   *
   * @param options default of `timeoutMs`: the lease's time to live
   * @throws whatever a call throws; the lease then expires by itself
   */
  async close({
    timeoutMs = Number(this.#ttlSeconds) * 1000,
    ...options
  }: Pick<CallOptions, 'signal' | 'timeoutMs'> = {}): Promise<void> {
    this.orphan()
    try {
      await this.client.lease.revoke({ ID: this.leaseId }, { timeoutMs, ...options })
    } catch (error) {
      if (!(error instanceof ApiError && error.reason === 'leaseNotFound')) throw error
    }
  }

  /**
   * Runs `work`, whose signal aborts when `signal` does and when the session is lost.
   *
   * @throws ApiError `sessionExpired` when the session is lost before `work` has ended; whatever `work` throws
   */
  async run<Result>(
    work: (signal: AbortSignal) => Promise<Result>,
    signal: AbortSignal | undefined,
  ): Promise<Result> {
    try {
      const result = await withAnySignal([this.lost, signal], work)
      if (!this.live) throw this.#expired()
      return result
    } catch (error) {
      throw this.lost.aborted ? this.#expired() : error
    }
  }

  #expired(): ApiError {
    return new ApiError('sessionExpired', { cause: this.lost.reason })
  }
}
