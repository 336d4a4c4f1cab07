import { type etcdserverpb, textOf } from '@etcd-ts/api'
import { unpooled } from '@etcd-ts/platform/bytes'
import { ownerRange } from '../core/concurrency/contender.ts'
import { observeLeaders } from '../core/concurrency/leaders.ts'
import { checkLimits, LIMITS, optionsShape } from '../options/shape.ts'
import type { Limits } from './calls.ts'
import { type AcquireOptions, acquire, type Acquired } from './acquire.ts'
import { type Entry, missing } from './entry.ts'
import { EtcdError } from './errors.ts'
import { type InvalidValueOptions, reportInvalid } from './invalid-value.ts'
import type { Key } from './keys.ts'
import type { Scope } from './keyspace.ts'
import type { Found } from './requests.ts'
import { txn } from './txn/txn.ts'
import type { Claim } from './txn/txn-types.ts'

const PROCLAIM = optionsShape<Limits>('proclaim', LIMITS, ['ttl'])

/**
 * Leadership in an election, held until it is resigned or lost. Like a lock, it needs fencing: pass it as `holding`,
 * or use `revision` as a fencing token.
 */
export class Leadership<Written = string | Uint8Array> implements Claim, AsyncDisposable {
  /** A fencing token: greater than that of every earlier leader. */
  readonly revision: number
  /**
   * Aborts when the leadership ends. If the lease could not be renewed in time, it aborts before another candidate
   * can be elected. If someone deletes the key or revokes the lease, it aborts shortly afterwards.
   */
  readonly signal: AbortSignal
  /** The key and create revision that `holding` checks. */
  readonly claim: Claim['claim']
  readonly #scope: Scope<unknown, Written>
  readonly #acquired: Acquired

  /** @internal Use `Store.campaign`. */
  constructor(scope: Scope<unknown, Written>, acquired: Acquired) {
    this.claim = acquired.claim
    this.revision = acquired.claim.created
    this.signal = acquired.lease.signal
    this.#scope = scope
    this.#acquired = acquired
  }

  /**
   * Publishes a new value to observers without a new election.
   *
   * @throws EtcdError `lost` if this is no longer the leader
   */
  async proclaim(value: Written, limits?: Limits): Promise<void> {
    PROCLAIM.check(limits)
    const key = this.#scope.space.nameOf(this.claim.key)
    const { lease } = this.#acquired
    const { succeeded } = await txn(
      this.#scope,
      { if: [{ holding: this }], do: [{ put: key, value, lease }] },
      limits,
    )
    if (!succeeded) throw new EtcdError('lost', 'leadership was lost')
  }

  /** Gives up leadership. If no member is reachable, resolves after the lease's TTL. */
  async resign(limits?: Limits): Promise<void> {
    checkLimits('resign', limits)
    await this.#acquired.lease.revoke(limits)
  }

  /** For `JSON.stringify`: the full key and the fencing token. */
  toJSON(): object {
    return { key: textOf(this.claim.key), revision: this.revision }
  }

  /** Calls `resign`, for `await using`. */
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
  const acquired = await acquire(
    calls,
    unpooled(space.keyOf(name)),
    unpooled(space.encode(name, value)),
    options,
    true,
  )
  // `acquire` returns undefined only if it does not wait.
  return new Leadership(scope, acquired!)
}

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

export async function* leaders<Read, Written>(
  { calls, space }: Scope<Read, Written>,
  name: Key,
  { signal, onInvalid }: Pick<Limits, 'signal'> & InvalidValueOptions = {},
): AsyncGenerator<Entry<Read>, void, undefined> {
  const range = (request: etcdserverpb.RangeRequestInit): Promise<etcdserverpb.RangeResponse> =>
    calls.repeatable({ signal, timeoutMs: Infinity }, (options) => calls.core.kv.range(request, options))
  try {
    for await (const { kvs } of observeLeaders(
      calls.core,
      unpooled(space.keyOf(name)),
      signal && { signal },
      range,
    )) {
      const entry = space.validEntryOf(kvs[0]!, (error) =>
        reportInvalid(error, { onInvalid }, calls.core.log),
      )
      if (entry !== undefined) yield entry
    }
  } catch (error) {
    if (!calls.isClosed) throw calls.errorOf(error, signal)
  }
}
