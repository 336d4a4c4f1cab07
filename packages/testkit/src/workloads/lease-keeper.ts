import type { LeaseClient } from './lease-client.ts'
import { type Scope, freeAfter } from '../base/scope.ts'

export interface LeaseKeeperOptions {
  /** Tried in order, failing over immediately when one does not respond. */
  readonly clients: readonly LeaseClient[]
}

const PAUSE_AFTER_FAILURE_MS = 30

/** Renews each lease independently, with failover between members, as real clients do. */
export class LeaseKeeper {
  /** Leases that a member has reported as expired. They are no longer renewed. */
  readonly lost: bigint[] = []
  readonly #options: LeaseKeeperOptions
  readonly #running: Promise<void>[] = []
  /** Callbacks that interrupt the pauses between renewals. */
  readonly #resting = new Set<() => void>()
  #stopped = false

  constructor(options: LeaseKeeperOptions) {
    this.#options = options
  }

  /** Starts a keeper, which stops when `scope` ends at the latest. */
  static start(scope: Scope, options: LeaseKeeperOptions): LeaseKeeper {
    const keeper = new LeaseKeeper(options)
    freeAfter(scope, () => keeper.stop())
    return keeper
  }

  /**
   * Renews the lease every third of its TTL, starting within the first third. Each attempt times out after the same
   * time, which leaves room to try another member.
   */
  keep(lease: { readonly leaseId: bigint; readonly ttl: number }): void {
    this.#running.push(this.#keep(lease.leaseId, (lease.ttl * 1000) / 3, this.#running.length))
  }

  /** Stops renewing, and waits for the renewals in progress. */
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
