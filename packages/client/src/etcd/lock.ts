import { textOf } from '@etcd-ts/api'
import { unpooled } from '@etcd-ts/platform/bytes'
import { checkLimits } from '../options/shape.ts'
import type { Limits } from './calls.ts'
import { type AcquireOptions, acquire, type Acquired } from './acquire.ts'
import type { Key } from './keys.ts'
import type { Scope } from './keyspace.ts'
import type { Claim } from './txn/txn-types.ts'

const NOTHING = new Uint8Array()

/**
 * A held lock. Waiters acquire it in request order, including `etcdctl lock` and clients that use the same recipe as
 * etcd's Go client.
 *
 * A process that stalls can lose the lock without noticing, so protected work needs fencing. For writes to etcd, pass
 * the lock as `holding`. For other resources, use `revision` as a fencing token.
 *
 * ```ts
 * const lock = await etcd.lock('/jobs/nightly')
 * try {
 *   await etcd.put('/jobs/last', new Date().toISOString(), { holding: lock })
 * } finally {
 *   await lock.unlock()
 * }
 * ```
 */
export class Lock implements Claim, AsyncDisposable {
  /**
   * A fencing token: greater than that of every earlier holder. A resource should reject tokens lower than the
   * highest that it has seen.
   */
  readonly revision: number
  /**
   * Aborts when the lock is no longer held. If the lease could not be renewed in time, it aborts before another client
   * can acquire the lock. If someone deletes the key or revokes the lease, it aborts shortly afterwards.
   */
  readonly signal: AbortSignal
  /** The key and create revision that `holding` checks. */
  readonly claim: Claim['claim']
  readonly #acquired: Acquired

  /** @internal Use `Store.lock`. */
  constructor(acquired: Acquired) {
    this.claim = acquired.claim
    this.revision = acquired.claim.created
    this.signal = acquired.lease.signal
    this.#acquired = acquired
  }

  /** Releases the lock. If no member is reachable, resolves after the lease's TTL. */
  async unlock(limits?: Limits): Promise<void> {
    checkLimits('unlock', limits)
    await this.#acquired.lease.revoke(limits)
  }

  /** For `JSON.stringify`: the full key and the fencing token. */
  toJSON(): object {
    return { key: textOf(this.claim.key), revision: this.revision }
  }

  /** Calls `unlock`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.unlock()
  }
}

export async function lock<Read, Written>(
  { calls, space }: Scope<Read, Written>,
  name: Key,
  options: AcquireOptions = {},
): Promise<Lock> {
  // `acquire` returns undefined only if it does not wait.
  return new Lock((await acquire(calls, unpooled(space.keyOf(name)), NOTHING, options, true))!)
}

export async function tryLock<Read, Written>(
  { calls, space }: Scope<Read, Written>,
  name: Key,
  options: AcquireOptions = {},
): Promise<Lock | undefined> {
  const acquired = await acquire(calls, unpooled(space.keyOf(name)), NOTHING, options, false)
  return acquired && new Lock(acquired)
}
