import { ACQUIRE_FIELDS, type AcquireOptions } from '../etcd/acquire.ts'
import { everything } from '../etcd/keys.ts'
import type { Lease } from '../etcd/lease.ts'
import type { Store } from '../etcd/store.ts'
import type { Claim } from '../etcd/txn/txn-types.ts'
import { countOf } from '../options/numbers.ts'
import { optionsShape } from '../options/shape.ts'
import { withLease } from './with-lease.ts'

const ACQUIRE = optionsShape<AcquireOptions>('acquire', ACQUIRE_FIELDS)

/**
 * A held permit: a lease that is also a claim for `holding`. `revoke` releases it. Its `signal` also aborts when its key
 * is deleted.
 */
export interface Permit extends Lease, Claim {
  /** A fencing token: greater than that of every permit that was requested earlier. */
  readonly revision: number
}

/**
 * A distributed counting semaphore. Each waiter creates a key on its own lease, and the oldest keys hold the permits.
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
   * @param store a dedicated prefix
   * @param permits the maximum number of holders; all users of the prefix must pass the same number
   */
  constructor(store: Store, permits: number) {
    this.#store = store
    this.#permits = countOf('permits', permits, 1)
  }

  /** Waits for a permit. A waiter whose key is deleted joins again, behind the others. */
  async acquire(options: AcquireOptions = {}): Promise<Permit> {
    ACQUIRE.check(options)
    return withLease(this.#store, options, async (lease, limits) => {
      const name = String(lease.id)
      const { revision } = await this.#store.put(name, '', { ...limits, lease })
      const claim = this.#store.claim(name, lease, revision)
      for (;;) {
        const oldest = this.#store.list(everything, {
          ...limits,
          sort: 'created',
          limit: this.#permits,
          keysOnly: true,
        })
        if ((await oldest.all()).some(({ key }) => key === name)) {
          lease.signal.throwIfAborted()
          return Object.assign(lease, claim, { revision })
        }
        // Any deletion may free a permit.
        const left = { ...limits, from: oldest.revision! + 1, only: 'delete' } as const
        await this.#store.watch(everything, left).first()
      }
    })
  }
}
