import { Code } from '@etcd-ts/grpc/call'
import type { KeptLease } from '../lease/kept-lease.ts'
import type { Calls, Limits } from './calls.ts'
import { EtcdError } from './errors.ts'

/** A lease counts as lost when this part of its time to live is left, at most a second, so that its owner has time to stop. */
const MARGIN = 0.1
const MARGIN_MAX_MS = 1_000
const CLOSE_TIMEOUT_MS = 2_000

/** Statuses of members that cannot be reached in time. */
const TRANSIENT: ReadonlySet<number> = new Set([Code.Unavailable, Code.DeadlineExceeded])

/**
 * A lease that is kept alive. Keys that are put with it are deleted together when it ends: at the latest `ttl` seconds after
 * this process has died.
 *
 * ```ts
 * const lease = await etcd.lease(10)
 * await etcd.put('/servers/a', 'http://10.0.0.1', { lease })
 * lease.signal.addEventListener('abort', () => console.log('nobody sees this server any more'))
 * ```
 */
export class Lease implements AsyncDisposable {
  /** As `etcdctl lease list` shows it, which writes it in hexadecimal. */
  readonly id: bigint
  /** Seconds that it lives without being renewed. Members may grant more than was asked for. */
  readonly ttl: number
  /**
   * Aborts when the lease ends: before a member can delete its keys because they could not be renewed in time, and also when it
   * is revoked. It goes by a clock that nobody sets, and `aborted` is true to the moment, even after the process has stood still.
   */
  readonly signal: AbortSignal
  readonly #calls: Calls
  readonly #kept: KeptLease
  readonly #abort = new AbortController()
  readonly #forget: () => void

  private constructor(calls: Calls, kept: KeptLease, ttl: number) {
    this.id = kept.id
    this.ttl = ttl
    this.#calls = calls
    this.#kept = kept
    this.signal = deadlineSignal(this.#abort, () => {
      if (!kept.live) this.#end('could not be renewed in time')
    })
    this.#forget = calls.hold(async () => {
      this.#stop()
      await calls.core.lease.revoke({ ID: this.id }, { timeoutMs: CLOSE_TIMEOUT_MS })
    })
    void kept.ended.then((error) => {
      if (error === undefined) return
      this.#forget()
      this.#end(`is lost: ${error.message}`)
    })
  }

  /** @internal Programs get theirs from `Store.lease`. */
  static async grant(calls: Calls, seconds: number, limits?: Limits): Promise<Lease> {
    const askedMs = calls.clock.monotonicMs()
    const { id, ttl } = await grant(calls, seconds, limits)
    const marginMs = Math.min(ttl * 1000 * MARGIN, MARGIN_MAX_MS)
    const granted = { ttlSeconds: BigInt(ttl), askedMs }
    return new Lease(calls, calls.core.lease.keepAlive(id, { granted, marginMs }), ttl)
  }

  /**
   * Ends the lease and deletes its keys. Where no member can be reached, that takes `ttl` seconds: then it has ended by itself.
   *
   * @throws EtcdError when it is refused, or `signal` or `timeoutMs` end the call
   */
  async revoke({ signal, timeoutMs }: Limits = {}): Promise<void> {
    this.#stop()
    try {
      await revoke(this.#calls, this.id, { signal, timeoutMs: timeoutMs ?? this.ttl * 1000 })
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error
      const isExpired = timeoutMs === undefined && TRANSIENT.has(error.code)
      // The end of the client has given it back.
      if (!isExpired && error.reason !== 'closed') throw error
    } finally {
      this.#forget()
    }
  }

  /** As `revoke`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.revoke()
  }

  #stop(): void {
    this.#kept.stop()
    this.#end('was revoked')
  }

  #end(how: string): void {
    this.#abort.abort(new EtcdError('lost', `the lease ${how}`))
  }
}

/** A new lease. @param ttl seconds, rounded up */
export async function grant(
  calls: Calls,
  ttl: number,
  limits?: Limits,
): Promise<{ readonly id: bigint; readonly ttl: number }> {
  const request = { TTL: BigInt(Math.ceil(ttl)) }
  const { ID, TTL } = await calls.repeatable(limits, (options) => calls.core.lease.grant(request, options))
  return { id: ID, ttl: Number(TTL) }
}

/** Ends a lease, unless it has ended, and deletes its keys. */
export async function revoke(calls: Calls, id: bigint, limits?: Limits): Promise<void> {
  try {
    await calls.repeatable(limits, (options) => calls.core.lease.revoke({ ID: id }, options))
  } catch (error) {
    if (!(error instanceof EtcdError && error.reason === 'leaseNotFound')) throw error
  }
}

/**
 * The signal of something that is lost by the passing of time. After the process has stood still, other code may run before the
 * timer that aborts the signal: so each look at `aborted` looks at the time, too.
 *
 * @param look aborts the signal if it is time
 */
function deadlineSignal({ signal }: AbortController, look: () => void): AbortSignal {
  Object.defineProperty(signal, 'aborted', {
    get: () => {
      look()
      return Reflect.get(AbortSignal.prototype, 'aborted', signal)
    },
  })
  signal.throwIfAborted = () => {
    look()
    AbortSignal.prototype.throwIfAborted.call(signal)
  }
  return signal
}
