import type { Limits } from '../etcd/calls.ts'
import type { AcquireOptions } from '../etcd/acquire.ts'
import { EtcdError } from '../etcd/errors.ts'
import type { Entry } from '../etcd/entry.ts'
import { everything } from '../etcd/keys.ts'
import type { Lease } from '../etcd/lease.ts'
import type { LiveMap, LiveOptions } from '../etcd/live-map.ts'
import type { Store } from '../etcd/store.ts'
import { type Picker, roundRobin } from './pickers.ts'
import { withLease } from './with-lease.ts'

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
   * expires after `ttl` seconds. If an outage lets it expire, the instance is registered again automatically.
   *
   * @param options `signal` and `timeoutMs` apply to this call only; `ttl` defaults to 10
   */
  async register(name: string, value: Written, options: AcquireOptions = {}): Promise<Registration> {
    const offer = (options: AcquireOptions): Promise<Lease> => {
      return withLease(this.#store, options, async (lease, limits) => {
        await this.#store.put(name, value, { ...limits, lease })
        return lease
      })
    }
    const { ttl } = options
    return new Registration(await offer(options), () => offer({ ttl, timeoutMs: Infinity }))
  }

  /**
   * Loads the registered instances and keeps the list up to date.
   *
   * @param pick the load-balancing strategy. Default: `roundRobin()`
   * @param options as for `Store.live`: an instance whose value the codec rejects is left out
   */
  async discover(pick: Picker<Read> = roundRobin(), options?: LiveOptions): Promise<Discovery<Read>> {
    return new Discovery(await this.#store.live(everything, options), pick)
  }
}

/** A registered service instance. */
export class Registration implements AsyncDisposable {
  /** Aborts when the instance is deregistered or could not be registered again. */
  readonly signal: AbortSignal
  readonly #registerAgain: () => Promise<Lease>
  readonly #over = new AbortController()
  #lease: Lease

  /** @internal Use `Services.register`. */
  constructor(lease: Lease, registerAgain: () => Promise<Lease>) {
    this.signal = this.#over.signal
    this.#lease = lease
    this.#registerAgain = registerAgain
    this.#follow(lease)
  }

  /** Removes the registration. */
  async deregister(limits?: Limits): Promise<void> {
    this.#over.abort(new EtcdError('lost', 'the service was deregistered'))
    await this.#lease.revoke(limits)
  }

  /** Alias of `deregister`. */
  withdraw(limits?: Limits): Promise<void> {
    return this.deregister(limits)
  }

  /** Calls `deregister`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.deregister()
  }

  #follow(lease: Lease): void {
    lease.signal.addEventListener('abort', () => {
      if (!this.signal.aborted) void this.#renew()
    })
  }

  /** Registers again after the lease was lost. Never rejects. */
  async #renew(): Promise<void> {
    try {
      this.#lease = await this.#registerAgain()
      if (this.signal.aborted) await this.#lease.revoke()
      else this.#follow(this.#lease)
    } catch (error) {
      this.#over.abort(error)
    }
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

  /**
   * Picks an instance.
   *
   * @throws EtcdError `unavailable` if none is registered
   */
  pick(): Entry<Value> {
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
