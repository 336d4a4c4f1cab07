import { ApiError, type etcdserverpb } from '@etcd-ts/api'
import { type Clock, TIMER_MS_MAX, type Timer } from '../clock.ts'
import { withResolver } from '../async.ts'

/** How a lease is kept alive. */
export interface KeepAliveOptions {
  /** Called with the answer to every renewal, while the lease is live. */
  readonly onRenewed?: (response: etcdserverpb.LeaseKeepAliveResponse) => void
  /** The time to live, if it is known. Otherwise the first renewal is sent at once, and the lease counts as live from then on. */
  readonly granted?: Granted
  /** Gives up with the error of the members after they have refused to renew it for this long. Default: never. */
  readonly retryTimeoutMs?: number
  /** Alias of `retryTimeoutMs`. */
  readonly patienceMs?: number
  /** Time before the end of its life at which the lease already counts as lost. Default: 0. */
  readonly marginMs?: number
}

/** A time to live that a member has granted. */
export interface Granted {
  /** As the answer to a grant or a renewal says it. */
  readonly ttlSeconds: bigint
  /** When it was asked for, by the client's clock (`monotonicMs`; by default that of `performance.now()`). */
  readonly askedMs: number
}

/** The error of a lease that could not be renewed in time. Members may or may not still have it. */
export class LeaseExpiredError extends Error {
  override readonly name = 'LeaseExpiredError'
  readonly leaseId: bigint

  constructor(leaseId: bigint) {
    super(`lease ${leaseId.toString(16)} could not be renewed in time`)
    this.leaseId = leaseId
  }
}

/** A lease that is kept alive. */
export interface KeptLease {
  readonly id: bigint
  /**
   * True while the lease has certainly not expired. Its life counts from the moment at which the last successful
   * renewal was sent, so the answer is right even after the process has stalled. A lease that somebody else has
   * revoked counts as live until its next renewal, at most a third of its time to live later.
   */
  readonly live: boolean
  /** Aborts as soon as the lease cannot be relied on any more; its reason is the error of `ended`. */
  readonly lost: AbortSignal
  /**
   * Resolves once, at the end: undefined after `stop`; ApiError `leaseNotFound` when a member knows no such lease, or
   * it was revoked by this client; LeaseExpiredError when it could not be renewed in time; ApiError or RpcError when
   * members refuse to renew it or the client is closed.
   */
  readonly ended: Promise<Error | undefined>
  /** Stops renewing the lease. */
  stop(): void
}

/** The answer to a renewal is late after a third of the time to live, but never earlier than this. */
const RESPONSE_TIMEOUT_MIN_MS = 1_000
/** The same while the time to live is not known. */
const RESPONSE_TIMEOUT_FIRST_MS = 5_000

/** The requests of a lease to the object that renews it. */
export interface Renewer {
  /** The lease has to be renewed. */
  onDue(lease: RenewedLease): void
  /** The answer to the renewal is late. */
  onOverdue(lease: RenewedLease): void
  onEnded(lease: RenewedLease): void
}

/** The state of a KeptLease: when it has to be renewed, and until when its owner can rely on it. */
export class RenewedLease implements KeptLease {
  readonly id: bigint
  readonly ended: Promise<Error | undefined>
  readonly #renewer: Renewer
  readonly #clock: Clock
  readonly #onRenewed: ((response: etcdserverpb.LeaseKeepAliveResponse) => void) | undefined
  readonly #lost = new AbortController()
  readonly #resolveEnded: (error: Error | undefined) => void
  readonly #marginMs: number
  /** A refusal after this time ends the lease. */
  readonly #retriesUntilMs: number
  /** Undefined while the time to live is not known. */
  #ttlMs: number | undefined
  #liveUntilMs = 0
  #over = false
  /** The next renewal, or the answer that it waits for. */
  #renewTimer: Timer | undefined
  #expiryTimer: Timer | undefined

  constructor(
    id: bigint,
    {
      onRenewed,
      granted,
      patienceMs = Infinity,
      retryTimeoutMs = patienceMs,
      marginMs = 0,
    }: KeepAliveOptions,
    renewer: Renewer,
    clock: Clock,
  ) {
    this.id = id
    this.#renewer = renewer
    this.#clock = clock
    this.#onRenewed = onRenewed
    this.#marginMs = marginMs
    this.#retriesUntilMs = clock.monotonicMs() + retryTimeoutMs
    const { promise, resolve } = withResolver<Error | undefined>()
    this.ended = promise
    this.#resolveEnded = resolve
    if (granted !== undefined) this.#extend(granted)
  }

  get live(): boolean {
    return !this.#over && this.#clock.monotonicMs() < this.#liveUntilMs
  }

  get lost(): AbortSignal {
    return this.#lost.signal
  }

  get over(): boolean {
    return this.#over
  }

  /** False until the first renewal, unless the time to live was given. */
  get isTtlKnown(): boolean {
    return this.#ttlMs !== undefined
  }

  stop(): void {
    this.#end(undefined)
  }

  /** Ends it: it cannot be relied on any more. */
  lose(error: Error): void {
    this.#end(error)
  }

  // ---- renewals

  /** A renewal has been sent. */
  onSent(): void {
    const timeoutMs =
      this.#ttlMs === undefined
        ? RESPONSE_TIMEOUT_FIRST_MS
        : Math.max(this.#ttlMs / 3, RESPONSE_TIMEOUT_MIN_MS)
    this.#setRenewTimer(timeoutMs, () => this.#renewer.onOverdue(this))
  }

  /** A member cannot renew it now. */
  onRejected(error: ApiError): void {
    if (this.#clock.monotonicMs() >= this.#retriesUntilMs) this.lose(error)
  }

  /** A renewal that was sent at `sentMs` has been answered. */
  onResponse(response: etcdserverpb.LeaseKeepAliveResponse, sentMs: number): void {
    if (this.#over) return
    if (response.TTL <= 0n) {
      this.lose(new ApiError('leaseNotFound'))
      return
    }
    this.#extend({ ttlSeconds: response.TTL, askedMs: sentMs })
    // The process may have stalled for longer than the lease lives.
    if (this.live) this.#onRenewed?.(response)
    else this.#expire()
  }

  #extend({ ttlSeconds, askedMs }: Granted): void {
    const ttlMs = Math.min(Number(ttlSeconds) * 1000, TIMER_MS_MAX) - this.#marginMs
    const spentMs = this.#clock.monotonicMs() - askedMs
    this.#ttlMs = ttlMs
    this.#liveUntilMs = askedMs + ttlMs
    this.#setRenewTimer(ttlMs / 3 - spentMs, () => this.#renewer.onDue(this))
    this.#expiryTimer?.cancel()
    this.#expiryTimer = this.#clock.setTimer(ttlMs - spentMs, () => this.#expire())
  }

  #setRenewTimer(delayMs: number, then: () => void): void {
    this.#renewTimer?.cancel()
    this.#renewTimer = this.#clock.setTimer(delayMs, then)
  }

  #expire(): void {
    this.lose(new LeaseExpiredError(this.id))
  }

  #end(error: Error | undefined): void {
    if (this.#over) return
    this.#over = true
    this.#renewTimer?.cancel()
    this.#expiryTimer?.cancel()
    this.#renewer.onEnded(this)
    this.#resolveEnded(error)
    if (error !== undefined) this.#lost.abort(error)
  }
}
