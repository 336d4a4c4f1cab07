import type { AcquireOptions } from '../etcd/acquire.ts'
import { everything } from '../etcd/keys.ts'
import type { Lease } from '../etcd/lease.ts'
import type { Store } from '../etcd/store.ts'
import { withLease } from './with-lease.ts'

/**
 * Lets a few at a time do something, wherever they run. Each who wants to puts a key that ends with its process, and those whose
 * keys are the oldest may.
 *
 * ```ts
 * const downloads = new Semaphore(etcd.at('/downloads/'), 3)
 * const permit = await downloads.acquire()
 * try {
 *   await download({ signal: permit.signal })
 * } finally {
 *   await permit.revoke()
 * }
 * ```
 */
export class Semaphore {
  readonly #store: Store
  readonly #permits: number

  /**
   * @param store has nothing else below its prefix
   * @param permits how many at a time; the same number wherever the semaphore is used
   */
  constructor(store: Store, permits: number) {
    this.#store = store
    this.#permits = permits
  }

  /** Waits for a permit. @returns a lease: to be revoked for the next one to go on */
  acquire(options: AcquireOptions = {}): Promise<Lease> {
    return withLease(this.#store, options, async (lease, limits) => {
      const name = String(lease.id)
      await this.#store.put(name, '', { ...limits, lease })
      for (;;) {
        const oldest = this.#store.list(everything, {
          ...limits,
          sort: 'created',
          limit: this.#permits,
          keysOnly: true,
        })
        if ((await oldest.all()).some(({ key }) => key === name)) return lease
        // Whoever leaves, there may be room then.
        const left = { ...limits, from: oldest.revision! + 1, only: 'delete' } as const
        await this.#store.watch(everything, left).first()
      }
    })
  }
}
