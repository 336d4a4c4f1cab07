import { ACQUIRE_FIELDS, type AcquireOptions } from '../etcd/acquire.ts'
import { everything } from '../etcd/keys.ts'
import type { Store } from '../etcd/store.ts'
import { countOf } from '../options/numbers.ts'
import { optionsShape } from '../options/shape.ts'
import { withLease } from './with-lease.ts'

const WAIT = optionsShape<AcquireOptions>('wait', ACQUIRE_FIELDS)

/**
 * A single-use barrier. It blocks processes until `count` of them are waiting, and then stays open.
 *
 * ```ts
 * await new Barrier(etcd.at('/import/17/ready/'), 5).wait()
 * ```
 */
export class Barrier {
  readonly #store: Store
  readonly #count: number

  /**
   * @param store a dedicated prefix; use a new one for each round
   * @param count the number of processes to wait for
   */
  constructor(store: Store, count: number) {
    this.#store = store
    this.#count = countOf('count', count, 0)
  }

  /**
   * Joins the barrier and waits for it to open. A process that dies before then stops counting when its lease
   * expires. One whose key is deleted joins again.
   */
  async wait(options: AcquireOptions = {}): Promise<void> {
    WAIT.check(options)
    const lease = await withLease(this.#store, options, async (lease, limits) => {
      const opened = this.#store.watch('open', { ...limits, only: 'put' })
      try {
        await opened.ready
        const waiting = this.#store.at('waiting/')
        const name = String(lease.id)
        const { revision } = await waiting.put(name, '', { ...limits, lease })
        waiting.claim(name, lease, revision)
        // Every process counts after it has registered, so the last one sees them all.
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
