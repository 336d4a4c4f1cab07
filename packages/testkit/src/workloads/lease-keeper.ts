import type { LeaseClient } from './lease-client.ts'
import { type Scope, freeAfter } from '../base/scope.ts'

export interface LeaseKeeperOptions {
  /** Asked in turn; one that gives no answer is left for the next at once. */
  readonly clients: readonly LeaseClient[]
}

const PAUSE_AFTER_FAILURE_MS = 30

/** Keeps leases alive, each on its own, as clients do that ask another member when one gives no answer. */
export class LeaseKeeper {
  /** Leases that a member has said to be gone; they are not renewed any more. */
  readonly lost: bigint[] = []
  readonly #options: LeaseKeeperOptions
  readonly #running: Promise<void>[] = []
  /** Each ends one rest. */
  readonly #resting = new Set<() => void>()
  #stopped = false

  constructor(options: LeaseKeeperOptions) {
    this.#options = options
  }

  /** Makes one that stops with `scope` at the latest. */
  static start(scope: Scope, options: LeaseKeeperOptions): LeaseKeeper {
    const keeper = new LeaseKeeper(options)
    freeAfter(scope, () => keeper.stop())
    return keeper
  }

  /**
   * Renews the lease whenever a third of its seconds has passed, the first time within that. An answer is waited for as long,
   * which leaves time to ask another member.
   */
  keep(lease: { readonly leaseId: bigint; readonly ttl: number }): void {
    this.#running.push(this.#keep(lease.leaseId, (lease.ttl * 1000) / 3, this.#running.length))
  }

  /** Renews nothing any more, after the renewals in progress. */
  async stop(): Promise<void> {
    this.#stopped = true
    for (const wake of this.#resting) wake()
    await Promise.all(this.#running)
  }

  async #keep(leaseId: bigint, everyMs: number, first: number): Promise<void> {
    const { clients } = this.#options
    await this.#rest((everyMs * (first % 100)) / 100)
    for (let turn = first; !this.#stopped; turn++) {
      const ttl = await clients[turn % clients.length]?.renew(leaseId, everyMs)
      if (ttl === 0) {
        this.lost.push(leaseId)
        return
      }
      await this.#rest(ttl === undefined ? PAUSE_AFTER_FAILURE_MS : everyMs)
    }
  }

  #rest(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        clearTimeout(timer)
        this.#resting.delete(done)
        resolve()
      }
      const timer = setTimeout(done, this.#stopped ? 0 : ms)
      this.#resting.add(done)
    })
  }
}
