import type { AcquireOptions } from '../etcd/acquire.ts'
import { EtcdError } from '../etcd/errors.ts'
import type { Entry } from '../etcd/entry.ts'
import { everything } from '../etcd/keys.ts'
import type { LiveMap, LiveOptions, Staleness } from '../etcd/live-map.ts'
import type { Store } from '../etcd/store.ts'
import { LIMITS, optionsShape } from '../options/shape.ts'
import { type Picker, roundRobin } from './pickers.ts'
import { Registration } from './registration.ts'
import { withLease } from './with-lease.ts'

const REGISTER = optionsShape<AcquireOptions>('register', { ...LIMITS, ttl: 'number' })

/**
 * Service registration and discovery.
 *
 * ```ts
 * const servers = new Services(etcd.at('/servers/', json<Server>()))
 * await servers.register('a', { url: 'http://10.0.0.1' }) // in the service
 * const found = await servers.discover() // in its clients
 * await fetch(found.pick().value.url)
 * ```
 */
export class Services<Read, Written> {
  readonly #store: Store<Read, Written>

  /** @param store a dedicated prefix */
  constructor(store: Store<Read, Written>) {
    this.#store = store
  }

  /**
   * Registers an instance until it is deregistered or the client is closed. If the process dies, the registration
   * expires after `ttl` seconds.
   *
   * The instance is registered again automatically if its lease ends or, provided that the user may read it, its key is
   * deleted. Of several instances with one name, the last to call `register` has the key, and the others stand by.
   *
   * @param options `signal` and `timeoutMs` apply to this call only; `ttl` defaults to 10
   */
  async register(name: string, value: Written, options: AcquireOptions = {}): Promise<Registration> {
    REGISTER.check(options)
    const store = this.#store
    const lease = await withLease(store, options, async (lease, limits) => {
      const { revision } = await store.put(name, value, { ...limits, lease })
      store.claim(name, lease, revision)
      return lease
    })
    return new Registration({ store, name, value }, lease)
  }

  /**
   * Loads the registered instances and keeps the list up to date.
   *
   * @param pick the load-balancing strategy. Default: `roundRobin()`
   * @param options as for `Store.live`: an instance whose value the codec rejects is left out
   */
  async discover(pick: Picker<Read> = roundRobin(), options?: LiveOptions): Promise<Discovery<Read>> {
    if (typeof pick !== 'function')
      throw new TypeError(
        'discover takes a picker first and its options second: discover(roundRobin(), options)',
      )
    return new Discovery(await this.#store.live(everything, options), pick)
  }
}

/** A live list of a service's instances. */
export class Discovery<Value> implements AsyncDisposable {
  /** The instances, keyed by name. */
  readonly services: LiveMap<Value>
  readonly #pick: Picker<Value>

  /** @internal Use `Services.discover`. */
  constructor(services: LiveMap<Value>, pick: Picker<Value>) {
    this.services = services
    this.#pick = pick
  }

  /** Undefined while the list is current; otherwise why it is not, and since when. */
  get stale(): Staleness | undefined {
    return this.services.stale
  }

  /**
   * Picks an instance. During an outage, picks from those that were last known.
   *
   * @throws EtcdError `unavailable` if none is registered, or the error for which the list is no longer updated
   */
  pick(): Entry<Value> {
    if (this.stale?.reason === 'failed') throw this.services.signal.reason
    const entries = Array.from(this.services.keys(), (name) => this.services.entry(name) as Entry<Value>)
    if (entries.length === 0) throw new EtcdError('unavailable', 'no instance of the service is registered')
    return this.#pick(entries)
  }

  /** Stops updating the list. */
  close(): void {
    this.services.close()
  }

  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.services[Symbol.asyncDispose]()
  }
}
