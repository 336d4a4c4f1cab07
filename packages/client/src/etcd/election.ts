import { textOf } from '@etcd-ts/api'
import { ownerRange } from '../concurrency/contender.ts'
import { observeLeaders } from '../concurrency/leaders.ts'
import type { Limits } from './calls.ts'
import { type AcquireOptions, acquire, type Acquired } from './acquire.ts'
import { type Entry, missing } from './entry.ts'
import { EtcdError } from './errors.ts'
import type { Key } from './keys.ts'
import type { Scope } from './keyspace.ts'
import type { Found } from './requests.ts'
import { txn } from './txn.ts'
import type { Claim } from './txn-types.ts'

/**
 * The leadership in an election, until we give it up or lose it. As with a lock, what must never be done by two leaders has to be
 * guarded: by `holding`, or by `revision`.
 */
export class Leadership<Written = string | Uint8Array> implements Claim, AsyncDisposable {
  /** Greater than that of every leader before. */
  readonly revision: number
  /** Aborts when we no longer lead: before another can, because the lease could not be renewed in time, and also after `resign`. */
  readonly signal: AbortSignal
  /** For `holding`. */
  readonly claim: Claim['claim']
  readonly #scope: Scope<unknown, Written>
  readonly #acquired: Acquired

  /** @internal Programs get theirs from `Store.campaign`. */
  constructor(scope: Scope<unknown, Written>, acquired: Acquired) {
    this.claim = acquired.claim
    this.revision = acquired.claim.created
    this.signal = acquired.lease.signal
    this.#scope = scope
    this.#acquired = acquired
  }

  /** Tells those who follow the election another value. @throws EtcdError `lost` when we do not lead any more */
  async proclaim(value: Written, limits?: Limits): Promise<void> {
    const key = this.#scope.space.nameOf(this.claim.key)
    const { lease } = this.#acquired
    const { succeeded } = await txn(
      this.#scope,
      { if: [{ holding: this }], do: [{ put: key, value, lease }] },
      limits,
    )
    if (!succeeded) throw new EtcdError('lost', 'the leadership is lost')
  }

  /** Lets the next candidate lead. Where no member can be reached, that takes the `ttl` of the leadership. */
  resign(limits?: Limits): Promise<void> {
    return this.#acquired.lease.revoke(limits)
  }

  /** As `resign`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.resign()
  }
}

export async function campaign<Read, Written>(
  scope: Scope<Read, Written>,
  name: Key,
  value: Written,
  options: AcquireOptions = {},
): Promise<Leadership<Written>> {
  const { calls, space } = scope
  const acquired = await acquire(calls, space.keyOf(name), space.encode(name, value), options, true)
  // It is undefined only where nobody waits.
  return new Leadership(scope, acquired!)
}

/** The leader's entry: its value is what it proclaims. */
export async function leader<Read, Written>(
  { calls, space }: Scope<Read, Written>,
  name: Key,
  limits: Limits = {},
): Promise<Found<Read>> {
  const request = ownerRange(space.keyOf(name))
  const { kvs } = await calls.repeatable(limits, (options) => calls.core.kv.range(request, options))
  return kvs[0] === undefined
    ? missing(typeof name === 'string' ? name : textOf(name))
    : space.entryOf(kvs[0])
}

/** The entries of the leaders as they come, and of the values that they proclaim. */
export async function* leaders<Read, Written>(
  { calls, space }: Scope<Read, Written>,
  name: Key,
  { signal }: Pick<Limits, 'signal'> = {},
): AsyncGenerator<Entry<Read>, void, undefined> {
  try {
    for await (const { kvs } of observeLeaders(calls.core, space.keyOf(name), signal && { signal })) {
      yield space.entryOf(kvs[0]!)
    }
  } catch (error) {
    if (!calls.isClosed) throw calls.errorOf(error, signal)
  }
}
