import type { Limits } from './calls.ts'
import { type AcquireOptions, acquire, type Acquired } from './acquire.ts'
import type { Key } from './keys.ts'
import type { Scope } from './keyspace.ts'
import type { Claim } from './txn-types.ts'

const NOTHING = new Uint8Array()

/**
 * A lock that we have. Others who ask for it wait, in the order in which they came: also `etcdctl lock`, and etcd's clients for
 * other languages.
 *
 * No lock can stop a process that stands still and goes on later. What must never be done by two has to be guarded: changes in
 * etcd with `holding`, others with `revision`, which is greater for each new owner, so that a service can refuse the smaller one.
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
  /** Greater than that of every owner before. */
  readonly revision: number
  /**
   * Aborts when the lock is not ours any more: before others can have it, because its lease could not be renewed in time, and also
   * after `unlock`.
   */
  readonly signal: AbortSignal
  /** For `holding`. */
  readonly claim: Claim['claim']
  readonly #acquired: Acquired

  /** @internal Programs get theirs from `Store.lock`. */
  constructor(acquired: Acquired) {
    this.claim = acquired.claim
    this.revision = acquired.claim.created
    this.signal = acquired.lease.signal
    this.#acquired = acquired
  }

  /** Gives the lock to the next who waits. Where no member can be reached, that takes the `ttl` of the lock. */
  unlock(limits?: Limits): Promise<void> {
    return this.#acquired.lease.revoke(limits)
  }

  /** As `unlock`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.unlock()
  }
}

export async function lock<Read, Written>(
  { calls, space }: Scope<Read, Written>,
  name: Key,
  options: AcquireOptions = {},
): Promise<Lock> {
  // It is undefined only where nobody waits.
  return new Lock((await acquire(calls, space.keyOf(name), NOTHING, options, true))!)
}

export async function tryLock<Read, Written>(
  { calls, space }: Scope<Read, Written>,
  name: Key,
  options: AcquireOptions = {},
): Promise<Lock | undefined> {
  const acquired = await acquire(calls, space.keyOf(name), NOTHING, options, false)
  return acquired && new Lock(acquired)
}
