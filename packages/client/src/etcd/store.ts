import type { Calls, Limits } from './calls.ts'
import type { Codec } from './codecs.ts'
import type { AcquireOptions } from './acquire.ts'
import { campaign, leader, leaders, type Leadership } from './election.ts'
import type { Entry } from './entry.ts'
import { everything, type Key, type Keys } from './keys.ts'
import { Lease } from './lease.ts'
import { Listing } from './listing.ts'
import { LiveMap } from './live-map.ts'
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
  update,
  type UpdateOptions,
  type Updater,
} from './key-operations.ts'
import type { DeleteResult, Found, ListOptions, PutResult, ReadOptions } from './requests.ts'
import type { Scope, Keyspace } from './keyspace.ts'
import { transact, type Transaction } from './transaction.ts'
import type { Txn, TxnResult } from './txn-types.ts'
import { txn } from './txn.ts'
import { Watch, type StoreWatchOptions } from './watch.ts'

/**
 * Keys and their values: all of a cluster's (`Etcd` is such a store), or those below a prefix, with values of one type.
 *
 * Every call may be given a `signal` and a `timeoutMs`, and throws an EtcdError when it fails.
 */
export class Store<Read = string, Written = string | Uint8Array> {
  readonly #scope: Scope<Read, Written>

  /** @internal Programs get theirs from `at`. */
  constructor(calls: Calls, space: Keyspace<Read, Written>) {
    this.#scope = { calls, space }
  }

  /**
   * The store of the keys that begin with `prefix`, with values as here. It names its keys without the prefix; calls about many
   * keys mean all of them when they name none.
   *
   * ```ts
   * const config = etcd.at('/config/')
   * await config.put('color', 'blue')          // the key /config/color
   * const all = await config.list().all()
   * ```
   */
  at(prefix: Key): Store<Read, Written>
  /**
   * The store of the keys that begin with `prefix`, with values of another type.
   *
   * ```ts
   * const ports = etcd.at('/ports/', json<number>())
   * await ports.put('web', 8080)               // the key /ports/web
   * ```
   *
   * @param codec how its values are written: `text`, `bytes`, `json<Type>()`, `json(schema)`, or one of your own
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
   * The entry of a key. Where there is none, `value` is undefined and `revision` 0.
   *
   * The result is always an object, so that `if (await etcd.get(key))` always holds: ask `exists`, or look at the value.
   */
  get(key: Key, options?: GetOptions): Promise<Found<Read>> {
    return get(this.#scope, key, options)
  }

  /** Whether there is such a key. */
  exists(key: Key, options?: GetOptions): Promise<boolean> {
    return exists(this.#scope, key, options)
  }

  /** Sets the value of a key, and gives what was there before. */
  put(
    key: Key,
    value: Written,
    options: PutOptions & { readonly previous: true },
  ): Promise<PutResult & { readonly previous: Found<Read> }>
  /**
   * Sets the value of a key.
   *
   * ```ts
   * const color = await etcd.get('/color')
   * await etcd.put('/color', 'green', { ifRevision: color.revision }) // unless somebody was faster
   * await etcd.put('/visitors/7', 'Ada', { ttl: 60 })                 // for a minute
   * ```
   *
   * @throws ConflictError when `ifRevision` does not hold. An error whose `outcome` is `unknown`, as after a lost connection,
   * leaves open whether the value was set
   */
  put(key: Key, value: Written, options?: PutOptions): Promise<PutResult>
  put(key: Key, value: Written, options?: PutOptions): Promise<PutResult> {
    return put(this.#scope, key, value, options)
  }

  /** Deletes a key, and gives what was there before. @throws as `put` does */
  delete(
    key: Key,
    options: DeleteOptions & { readonly previous: true },
  ): Promise<DeleteResult & { readonly previous: Found<Read> }>
  /** Deletes a key; one that is not there is no error: `deleted` is 0 then. @throws as `put` does */
  delete(key: Key, options?: DeleteOptions): Promise<DeleteResult>
  delete(key: Key, options?: DeleteOptions): Promise<DeleteResult> {
    return remove(this.#scope, key, options)
  }

  /**
   * Changes a value by what it is now, and tries again when somebody else was faster: `change` may be called several times.
   *
   * ```ts
   * const visits = await etcd.at('/visits/', json<number>()).update('today', (count = 0) => count + 1)
   * ```
   *
   * @param change gives the new value, or undefined to leave the key as it is
   * @returns the entry as it is now
   */
  update(key: Key, change: Updater<Read, Written>, options?: UpdateOptions): Promise<Found<Read>> {
    return update(this.#scope, key, change, options)
  }

  // ---- many keys

  /** The entries of many keys without their values. */
  list(
    keys: Keys | undefined,
    options: ListOptions & Limits & { readonly keysOnly: true },
  ): Listing<undefined>
  /**
   * The entries of many keys, all as they were at one revision, read page by page.
   *
   * ```ts
   * for await (const { key, value } of etcd.list(prefix('/config/'))) console.log(key, value)
   * const entries = await etcd.list(prefix('/config/')).all()
   * ```
   */
  list(keys?: Keys, options?: ListOptions & Limits): Listing<Read>
  list(keys: Keys = everything, options: ListOptions & Limits = {}): Listing<Read | undefined> {
    return new Listing(this.#scope, keys, options)
  }

  /** How many of the keys there are. */
  count(keys: Keys = everything, options?: ReadOptions & Limits): Promise<number> {
    return count(this.#scope, keys, options)
  }

  /** Deletes many keys at once, and gives what was there before. */
  deleteAll(
    keys: Keys,
    options: DeleteAllOptions & { readonly previous: true },
  ): Promise<DeleteResult & { readonly previous: readonly Entry<Read>[] }>
  /** Deletes many keys at once: `await etcd.deleteAll(prefix('/config/'))`. */
  deleteAll(keys: Keys, options?: DeleteAllOptions): Promise<DeleteResult>
  deleteAll(keys: Keys, options?: DeleteAllOptions): Promise<DeleteResult> {
    return deleteAll(this.#scope, keys, options)
  }

  // ---- what happens

  /**
   * Watches a key, or many, and tells of each change once, in order, a revision at a time.
   *
   * ```ts
   * for await (const { revision, events } of etcd.watch(prefix('/config/'))) console.log(revision, events)
   * ```
   *
   * What happens from now on is told; `from` begins earlier: with `list(..)` and `from: listing.revision + 1` nothing is missed.
   */
  watch(keys: Key | Keys = everything, options: StoreWatchOptions = {}): Watch<Read> {
    return new Watch(this.#scope, keys, options)
  }

  /**
   * Loads many keys into a map that is kept right by a watch.
   *
   * ```ts
   * const config = await etcd.at('/config/').live()
   * config.get('color')                            // at any time, without a call
   * ```
   *
   * @param limits of loading it
   */
  live(keys: Keys = everything, limits: Limits = {}): Promise<LiveMap<Read>> {
    return LiveMap.open(this.#scope, keys, limits)
  }

  // ---- transactions

  /**
   * Makes steps as one: those of `do` when all conditions hold, else those of `else`. The results have the types of their
   * steps.
   *
   * ```ts
   * const { succeeded, results } = await etcd.txn({
   *   if: [{ key: '/owner', exists: false }],
   *   do: [{ put: '/owner', value: 'me' }],
   *   else: [{ get: '/owner' }],
   * })
   * ```
   */
  txn<const Request extends Txn<Written>>(txn_: Request, limits?: Limits): Promise<TxnResult<Read, Request>> {
    return txn(this.#scope, txn_, limits)
  }

  /**
   * Runs a function that reads and writes as if it were alone: its reads all see one revision, its writes are made together
   * when it ends, and if something that it has read was changed meanwhile, it runs again. So it should do nothing else.
   *
   * ```ts
   * await etcd.at('/balance/', json<number>()).transact(async (tx) => {
   *   const { value: ada = 0 } = await tx.get('ada')
   *   if (ada < 10) throw new Error('Ada is poor')
   *   tx.put('ada', ada - 10)
   *   tx.put('bob', ((await tx.get('bob')).value ?? 0) + 10)
   * })
   * ```
   *
   * @returns what the function returns; whatever it throws ends the transaction, and nothing is written
   */
  transact<Result>(
    work: (tx: Transaction<Read, Written>) => Promise<Result>,
    limits?: Limits,
  ): Promise<Result> {
    return transact(this.#scope, work, limits)
  }

  // ---- within limits

  /**
   * Runs several calls that share their limits.
   *
   * ```ts
   * const [color, size] = await etcd.within({ timeoutMs: 2_000 }, (signal) => {
   *   return Promise.all([etcd.get('/color', { signal }), etcd.get('/size', { signal })])
   * })
   * ```
   *
   * @param limits default of `timeoutMs`: none
   * @param work gets a signal that aborts with that in `limits`, when the time is over, or when the client is closed
   * @throws EtcdError `contextDeadlineExceeded` when the time is over, else what `work` throws
   */
  within<Result>(limits: Limits, work: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    return this.#scope.calls.waiting(limits, work)
  }

  // ---- as long as this process lives

  /**
   * A lease that is kept alive until it is revoked or the client is closed.
   *
   * @param ttl seconds that its keys outlive this process; members raise less than about two
   */
  lease(ttl: number, limits?: Limits): Promise<Lease> {
    return Lease.grant(this.#scope.calls, ttl, limits)
  }

  // ---- one at a time

  /**
   * Waits for a lock and takes it. All who ask for the same name wait in one queue, those with `etcdctl lock` among them.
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
   * @param options `ttl`: seconds until others get the lock when this process has died, default 10; `timeoutMs`: how long to wait
   * at most, default: as long as it takes
   */
  lock(name: Key, options?: AcquireOptions): Promise<Lock> {
    return lock(this.#scope, name, options)
  }

  /** Takes a lock if nobody has it, else gives undefined at once. */
  tryLock(name: Key, options?: AcquireOptions): Promise<Lock | undefined> {
    return tryLock(this.#scope, name, options)
  }

  /**
   * Stands for election and waits until we lead. Candidates of `etcdctl elect` stand in the same elections.
   *
   * @param value what the leader tells those who follow the election: its address, say
   * @param options as for `lock`
   */
  campaign(name: Key, value: Written, options?: AcquireOptions): Promise<Leadership<Written>> {
    return campaign(this.#scope, name, value, options)
  }

  /** The leader of an election; without one the `value` is undefined. */
  leader(name: Key, limits?: Limits): Promise<Found<Read>> {
    return leader(this.#scope, name, limits)
  }

  /** Follows an election: the leader of now, then each new one, and each new value that a leader proclaims. */
  leaders(name: Key, options?: Pick<Limits, 'signal'>): AsyncIterable<Entry<Read>> {
    return leaders(this.#scope, name, options)
  }
}
