import type { AcquireOptions } from '../etcd/acquire.ts'
import { everything } from '../etcd/keys.ts'
import type { Store } from '../etcd/store.ts'
import { withLease } from './with-lease.ts'

/**
 * Holds processes up until enough of them have come; from then on it is open.
 *
 * ```ts
 * await new Barrier(etcd.at('/import/17/ready/'), 5).wait()
 * ```
 */
export class Barrier {
  readonly #store: Store
  readonly #count: number

  /**
   * @param store has nothing else below its prefix; another round needs another one
   * @param count how many have to come
   */
  constructor(store: Store, count: number) {
    this.#store = store
    this.#count = count
  }

  /** Comes, and waits for the others. One whose process dies before there are enough does not count. */
  async wait(options: AcquireOptions = {}): Promise<void> {
    const lease = await withLease(this.#store, options, async (lease, limits) => {
      const opened = this.#store.watch('open', { ...limits, only: 'put' })
      try {
        await opened.ready
        const waiting = this.#store.at('waiting/')
        await waiting.put(String(lease.id), '', { ...limits, lease })
        // Each counts after it has come, so that the last one sees all.
        if ((await waiting.count(everything, limits)) >= this.#count) {
          await this.#store.put('open', '', limits)
        }
        while (!(await this.#store.exists('open', limits))) await opened.next()
      } finally {
        opened.close()
      }
      return lease
    })
    await lease.revoke()
  }
}
