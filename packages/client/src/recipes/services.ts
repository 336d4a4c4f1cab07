import type { Limits } from '../etcd/calls.ts'
import type { AcquireOptions } from '../etcd/acquire.ts'
import { EtcdError } from '../etcd/errors.ts'
import type { Entry } from '../etcd/entry.ts'
import { everything } from '../etcd/keys.ts'
import type { Lease } from '../etcd/lease.ts'
import type { LiveMap } from '../etcd/live-map.ts'
import type { Store } from '../etcd/store.ts'
import { type Picker, roundRobin } from './pickers.ts'
import { withLease } from './with-lease.ts'

/**
 * Who offers a service, for those who look for it.
 *
 * ```ts
 * const servers = new Services(etcd.at('/servers/', json<Server>()))
 * await servers.register('a', { url: 'http://10.0.0.1' })    // where it runs
 * const found = await servers.discover()                     // where it is needed
 * await fetch(found.pick().value.url)
 * ```
 */
export class Services<Read, Written> {
  readonly #store: Store<Read, Written>

  /** @param store has nothing else below its prefix */
  constructor(store: Store<Read, Written>) {
    this.#store = store
  }

  /**
   * Offers a service until it is withdrawn or the client is closed, and `ttl` seconds longer when the process dies. After an outage
   * that has lasted longer than that it is offered again.
   *
   * @param options limits of this call; `ttl`: default 10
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
   * Follows who is there.
   *
   * @param pick how one of them is chosen. Default: one after the other
   * @param limits of this call
   */
  async discover(pick: Picker<Read> = roundRobin(), limits?: Limits): Promise<Discovery<Read>> {
    return new Discovery(await this.#store.live(everything, limits), pick)
  }
}

/** A service that is offered. */
export class Registration implements AsyncDisposable {
  /** Aborts when it is not offered any more: withdrawn, or refused by the members. */
  readonly signal: AbortSignal
  readonly #registerAgain: () => Promise<Lease>
  readonly #over = new AbortController()
  #lease: Lease

  /** @internal Programs get theirs from `Services.register`. */
  constructor(lease: Lease, registerAgain: () => Promise<Lease>) {
    this.signal = this.#over.signal
    this.#lease = lease
    this.#registerAgain = registerAgain
    this.#follow(lease)
  }

  /** Stops offering it. */
  async deregister(limits?: Limits): Promise<void> {
    this.#over.abort(new EtcdError('lost', 'the service was withdrawn'))
    await this.#lease.revoke(limits)
  }

  /** Alias of `deregister`. */
  withdraw(limits?: Limits): Promise<void> {
    return this.deregister(limits)
  }

  /** As `withdraw`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.deregister()
  }

  #follow(lease: Lease): void {
    lease.signal.addEventListener('abort', () => {
      if (!this.signal.aborted) void this.#renew()
    })
  }

  /** Does not throw. */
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

/** Those who offer a service at the moment. */
export class Discovery<Value> implements AsyncDisposable {
  /** By name. */
  readonly services: LiveMap<Value>
  readonly #pick: Picker<Value>

  /** @internal Programs get theirs from `Services.discover`. */
  constructor(services: LiveMap<Value>, pick: Picker<Value>) {
    this.services = services
    this.#pick = pick
  }

  /** One of them. @throws EtcdError `unavailable` when there is none */
  pick(): Entry<Value> {
    const entries = Array.from(this.services.keys(), (name) => this.services.entry(name) as Entry<Value>)
    if (entries.length === 0) throw new EtcdError('unavailable', 'nobody offers the service')
    return this.#pick(entries)
  }

  /** Stops following them. */
  close(): void {
    this.services.close()
  }

  /** As `close`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.services[Symbol.asyncDispose]()
  }
}
