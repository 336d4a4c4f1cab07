import type { Log } from '../core/log.ts'
import type { Timeline } from '../core/timeline.ts'
import { checkArgument } from '../options/shape.ts'
import { countOf } from '../options/numbers.ts'
import type { Calls, Limits } from './calls.ts'
import type { Codec } from './codecs.ts'
import type { AcquireOptions } from './acquire.ts'
import { campaign, leader, leaders, type Leadership } from './election.ts'
import type { Entry } from './entry.ts'
import type { InvalidValueOptions } from './invalid-value.ts'
import { everything, type Key, type Keys } from './keys.ts'
import { Lease } from './lease.ts'
import { Listing, type ListingOptions } from './listing.ts'
import { LiveMap, type LiveOptions } from './live-map.ts'
import { type Lock, lock, tryLock } from './lock.ts'
import {
  count,
  deleteAll,
  type DeleteAllOptions,
  type DeleteOptions,
  exists,
  get,
  type GetOptions,
  put,
  type PutOptions,
  remove,
} from './key-operations.ts'
import type { DeleteResult, Found, PutResult, ReadOptions } from './requests.ts'
import type { Scope, Keyspace } from './keyspace.ts'
import { OPTIONS, readOptionsOf } from './store-options.ts'
import { transact, type Transaction } from './txn/transaction.ts'
import type { Claim, Txn, TxnOptions, TxnResult } from './txn/txn-types.ts'
import { checkTxn } from './txn/txn-check.ts'
import type { TxnLiteral } from './txn/txn-literal.ts'
import { txn } from './txn/txn.ts'
import { update, type UpdateOptions, type Updater } from './update.ts'
import { Watch, type StoreWatchOptions } from './watch.ts'

/**
 * A view of the key-value store: all keys (`Etcd` extends this class), or the keys under a prefix with values of one
 * type (`at`).
 *
 * Every request accepts `signal` and `timeoutMs`, and rejects with an `EtcdError` on failure. A mistake in its
 * arguments, such as an unknown option, is a `TypeError` before anything is sent.
 */
export class Store<Read = string, Written = string | Uint8Array> {
  readonly #scope: Scope<Read, Written>

  /** @internal Use `at`. */
  constructor(calls: Calls, space: Keyspace<Read, Written>) {
    this.#scope = { calls, space }
  }

  /** @internal For the recipes. */
  get clientLog(): Log {
    return this.#scope.calls.core.log
  }

  /**
   * Returns a namespace: a store whose keys are relative to `prefix`. It inherits this store's codec.
   *
   * ```ts
   * const config = etcd.at('/config/')
   * await config.put('color', 'blue') // the key /config/color
   * const all = await config.list().all()
   * ```
   */
  at(prefix: Key): Store<Read, Written>
  /**
   * Returns a namespace with its own value type.
   *
   * ```ts
   * const ports = etcd.at('/ports/', json<number>())
   * await ports.put('web', 8080) // the key /ports/web
   * ```
   *
   * @param codec `text`, `bytes`, `json<Type>()`, `json(schema)`, or a custom `Codec`
   */
  at<InnerRead, InnerWritten>(
    prefix: Key,
    codec: Codec<InnerRead, InnerWritten>,
  ): Store<InnerRead, InnerWritten>
  at(prefix: Key, codec?: Codec<unknown, never>): Store<unknown, never> {
    return new Store(this.#scope.calls, this.#scope.space.below(prefix, codec))
  }

  // ---- one key

  /**
   * Reads a key. If it does not exist, `value` is undefined and `revision` is 0.
   *
   * The result is always an object, so `if (await etcd.get(key))` is always true. Test `value`, or use `exists`.
   */
  get(key: Key, options?: GetOptions): Promise<Found<Read>> {
    return OPTIONS.get.rejection(options) ?? get(this.#scope, key, readOptionsOf(options))
  }

  /** Whether the key exists. Does not transfer its value. */
  exists(key: Key, options?: GetOptions): Promise<boolean> {
    return OPTIONS.exists.rejection(options) ?? exists(this.#scope, key, readOptionsOf(options))
  }

  /** Sets a key's value and returns its previous state. */
  put(
    key: Key,
    value: Written,
    options: PutOptions & { readonly previous: true },
  ): Promise<PutResult & { readonly previous: Found<Read> }>
  /**
   * Sets a key's value.
   *
   * ```ts
   * const color = await etcd.get('/color')
   * await etcd.put('/color', 'green', { ifRevision: color.revision }) // compare-and-swap
   * await etcd.put('/visitors/7', 'Ada', { ttl: 60 }) // expires after a minute
   * ```
   *
   * @throws ConflictError if `ifRevision` does not match. After an error whose `outcome` is `unknown`, such as a lost
   *   connection, the value may or may not have been set
   */
  put(key: Key, value: Written, options?: PutOptions): Promise<PutResult>
  put(key: Key, value: Written, options?: PutOptions): Promise<PutResult> {
    // Its `ttl` would be taken for the option, and the key would expire although the lease is renewed.
    if (options instanceof Lease) return Promise.reject(new TypeError('to attach a lease, pass { lease }'))
    return OPTIONS.put.rejection(options) ?? put(this.#scope, key, value, options)
  }

  /**
   * Deletes a key and returns its previous state.
   *
   * @throws the same errors as `put`
   */
  delete(
    key: Key,
    options: DeleteOptions & { readonly previous: true },
  ): Promise<DeleteResult & { readonly previous: Found<Read> }>
  /**
   * Deletes a key. If it does not exist, `deleted` is 0.
   *
   * @throws the same errors as `put`
   */
  delete(key: Key, options?: DeleteOptions): Promise<DeleteResult>
  delete(key: Key, options?: DeleteOptions): Promise<DeleteResult> {
    return OPTIONS.delete.rejection(options) ?? remove(this.#scope, key, options)
  }

  /**
   * Atomic read-modify-write. Retries on conflict, so `change` may be called more than once. Concurrent updates of one
   * key from one client commit in turn, at about two requests each.
   *
   * ```ts
   * const visits = await etcd.at('/visits/', json<number>()).update('today', (count = 0) => count + 1)
   * ```
   *
   * @param change returns the new value, or undefined to leave the key unchanged
   * @returns the key's resulting state
   */
  update(key: Key, change: Updater<Read, Written>, options?: UpdateOptions): Promise<Found<Read>> {
    return OPTIONS.update.rejection(options) ?? update(this.#scope, key, change, options)
  }

  // ---- ranges

  /** Lists the keys of a range without their values. */
  list(keys: Keys | undefined, options: ListingOptions & { readonly keysOnly: true }): Listing<undefined>
  /**
   * Lists a range, by default the whole store. Entries are fetched page by page, all from one revision.
   *
   * ```ts
   * for await (const { key, value } of etcd.list(prefix('/config/'))) console.log(key, value)
   * const entries = await etcd.list(prefix('/config/')).all()
   * ```
   */
  list(keys?: Keys, options?: ListingOptions): Listing<Read>
  list(keys: Keys = everything, options: ListingOptions = {}): Listing<Read | undefined> {
    OPTIONS.list.check(options)
    return new Listing(this.#scope, keys, readOptionsOf(options))
  }

  /** Counts the keys in a range, by default the whole store. */
  count(keys: Keys = everything, options?: ReadOptions & Limits): Promise<number> {
    return OPTIONS.count.rejection(options) ?? count(this.#scope, keys, readOptionsOf(options))
  }

  /** Deletes a range atomically and returns the deleted entries. */
  deleteAll(
    keys: Keys,
    options: DeleteAllOptions & { readonly previous: true },
  ): Promise<DeleteResult & { readonly previous: readonly Entry<Read>[] }>
  /** Deletes a range atomically: `await etcd.deleteAll(prefix('/config/'))`. */
  deleteAll(keys: Keys, options?: DeleteAllOptions): Promise<DeleteResult>
  deleteAll(keys: Keys, options?: DeleteAllOptions): Promise<DeleteResult> {
    return OPTIONS.deleteAll.rejection(options) ?? deleteAll(this.#scope, keys, options)
  }

  // ---- watches

  /**
   * Watches a key or range, by default the whole store. Each change is delivered once and in order, grouped by
   * revision.
   *
   * ```ts
   * for await (const { revision, events } of etcd.watch(prefix('/config/'))) console.log(revision, events)
   * ```
   *
   * Without `from`, only future changes are delivered. To list and then watch without a gap, pass `from:
   * listing.revision + 1`.
   */
  watch(keys: Key | Keys = everything, options: StoreWatchOptions = {}): Watch<Read> {
    OPTIONS.watch.check(options)
    return new Watch(this.#scope, keys, options)
  }

  /**
   * Loads a range into a local map that a watch keeps up to date.
   *
   * ```ts
   * const config = await etcd.at('/config/').live()
   * config.get('color') // synchronous, no request
   * ```
   */
  live(keys: Keys = everything, options: LiveOptions = {}): Promise<LiveMap<Read>> {
    return OPTIONS.live.rejection(options) ?? LiveMap.open(this.#scope, keys, options)
  }

  // ---- transactions

  /**
   * Executes a transaction atomically: the steps in `do` if all conditions hold, otherwise those in `else`. The types
   * of the results are inferred from the steps.
   *
   * ```ts
   * const { succeeded, results } = await etcd.txn({
   *   if: [{ key: '/owner', exists: false }],
   *   do: [{ put: '/owner', value: 'me' }],
   *   else: [{ get: '/owner' }],
   * })
   * ```
   *
   * @throws EtcdError `lost` if `holding` is no longer held; no step has run then
   */
  async txn<const Request extends Txn<Written>>(
    request: TxnLiteral<Written, Request>,
    options?: TxnOptions,
  ): Promise<TxnResult<Read, Request>> {
    checkTxn(request)
    OPTIONS.txn.check(options)
    return txn(this.#scope, request as Request, options, options?.holding)
  }

  /**
   * Runs `work` as a serializable transaction (software transactional memory). Its reads see one revision, and its
   * writes are committed atomically when it returns. If anything that it read has changed by then, it runs again, so
   * it should have no other side effects.
   *
   * ```ts
   * await etcd.at('/balance/', json<number>()).transact(async (tx) => {
   *   const { value: ada = 0 } = await tx.get('ada')
   *   if (ada < 10) throw new Error('insufficient funds')
   *   tx.put('ada', ada - 10)
   *   tx.put('bob', ((await tx.get('bob')).value ?? 0) + 10)
   * })
   * ```
   *
   * @returns the result of `work`
   * @throws whatever `work` throws, or EtcdError `lost` if the claim in `holding` was lost; nothing is written then
   */
  transact<Result>(
    work: (tx: Transaction<Read, Written>) => Promise<Result>,
    options?: TxnOptions,
  ): Promise<Result> {
    return OPTIONS.transact.rejection(options) ?? transact(this.#scope, work, options)
  }

  // ---- deadlines

  /**
   * Runs several calls under one timeout and signal.
   *
   * ```ts
   * const [color, size] = await etcd.within({ timeoutMs: 2_000 }, (signal) => {
   *   return Promise.all([etcd.get('/color', { signal }), etcd.get('/size', { signal })])
   * })
   * ```
   *
   * @param limits there is no default timeout
   * @param work receives a signal that aborts on timeout, when `limits.signal` aborts, or when the client is closed
   * @throws EtcdError `contextDeadlineExceeded` on timeout; otherwise whatever `work` throws
   */
  within<Result>(limits: Limits, work: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    return OPTIONS.within.rejection(limits) ?? this.#scope.calls.waiting(limits, work)
  }

  // ---- leases

  /**
   * Grants a lease and renews it until it is revoked or the client is closed.
   *
   * @param ttl in seconds, rounded up. The cluster raises it to its minimum, which is 2 by default
   */
  async lease(ttl: number, limits?: Limits): Promise<Lease> {
    checkArgument('the TTL of a lease', 'number', ttl)
    OPTIONS.lease.check(limits)
    return Lease.grant(this.#scope.calls, ttl, limits)
  }

  /**
   * Ties a lease to a key, as locks and recipes do: when the key is deleted, the lease's `signal` aborts and the lease
   * is revoked. The key is watched in the background until the lease ends, which requires permission to read it.
   *
   * ```ts
   * const { revision } = await etcd.put('/owner', 'ada', { lease, ifRevision: 0 })
   * const claim = etcd.claim('/owner', lease, revision)
   * await etcd.put('/plan', 'expand', { holding: claim })
   * ```
   *
   * @param revision a revision at which the key existed
   * @returns a claim for `holding`, provided that the key was created at `revision`
   */
  claim(key: Key, lease: Lease, revision: number): Claim {
    if (!(lease instanceof Lease)) throw new TypeError('claim needs a lease from `lease()`, not its ID')
    const claim = { key: this.#scope.space.keyOf(key), created: countOf('revision', revision, 1) }
    lease.endWith(claim.key, claim.created)
    return { claim }
  }

  /** @internal For recipes that keep revisions. */
  get timeline(): Timeline {
    return this.#scope.calls.core.timeline
  }

  // ---- locks and elections

  /**
   * Acquires a lock, waiting in the same queue as `etcdctl lock`.
   *
   * ```ts
   * const lock = await etcd.lock('/jobs/nightly')
   * try {
   *   await runJob({ signal: lock.signal })
   * } finally {
   *   await lock.unlock()
   * }
   * ```
   *
   * @param options `ttl`: seconds until the lock is released if this process dies, default 10; `timeoutMs`: how long
   *   to wait, default indefinitely
   */
  lock(name: Key, options?: AcquireOptions): Promise<Lock> {
    return OPTIONS.lock.rejection(options) ?? lock(this.#scope, name, options)
  }

  /** Acquires a lock if it is free. Otherwise returns undefined without waiting. */
  tryLock(name: Key, options?: AcquireOptions): Promise<Lock | undefined> {
    return OPTIONS.tryLock.rejection(options) ?? tryLock(this.#scope, name, options)
  }

  /**
   * Campaigns in an election and resolves once elected. Compatible with `etcdctl elect`.
   *
   * @param value what observers of the election see, such as the leader's address
   * @param options as for `lock`
   */
  campaign(name: Key, value: Written, options?: AcquireOptions): Promise<Leadership<Written>> {
    return OPTIONS.campaign.rejection(options) ?? campaign(this.#scope, name, value, options)
  }

  /** Returns the current leader of an election. `value` is undefined if there is none. */
  leader(name: Key, limits?: Limits): Promise<Found<Read>> {
    return OPTIONS.leader.rejection(limits) ?? leader(this.#scope, name, limits)
  }

  /**
   * Observes an election: yields the current leader, then each new leader and each proclaimed value. A value that the
   * codec rejects goes to `onInvalid` instead, and means that the one yielded before it is out of date.
   */
  leaders(name: Key, options?: Pick<Limits, 'signal'> & InvalidValueOptions): AsyncIterable<Entry<Read>> {
    OPTIONS.leaders.check(options)
    return leaders(this.#scope, name, options)
  }
}
