import type { PageCache } from '@etcd-ts/backend'
import type { SeededRandom } from '../base/seeded-random.ts'

export interface SimPageCacheOptions {
  /** How long a direct read of a cold row blocks the thread. A prefetch takes as long on average. */
  readonly readMs: number
  /** The probability that a cached row turns out to be evicted, each time that it is checked or read. Default: 0. */
  readonly evictionChance?: number
  /** Makes `has` false for every row, as on macOS. Default: false. */
  readonly isOpaque?: boolean
}

/** The thread that reads the rows. */
export interface SimThread {
  /** Lets time pass in which the thread does nothing else. */
  block(ms: number): void
  sleep(ms: number): Promise<unknown>
}

/** Which rows of a `SimBackendFile` are in memory. A committed row is cold until it is read or prefetched. */
export class SimPageCache {
  /** The direct reads of cold rows. */
  blockingReads = 0
  prefetches = 0
  /** Added to the duration of each prefetch that starts from now on. */
  prefetchDelayMs = 0
  readonly #options: SimPageCacheOptions
  readonly #random: SeededRandom
  readonly #thread: SimThread
  #cached = new WeakSet<object>()

  constructor(options: SimPageCacheOptions, random: SeededRandom, thread: SimThread) {
    this.#options = options
    this.#random = random
    this.#thread = thread
  }

  evictAll(): void {
    this.#cached = new WeakSet()
  }

  read(row: object): void {
    if (this.#isCached(row)) return
    this.#cached.add(row)
    this.blockingReads++
    this.#thread.block(this.#options.readMs)
  }

  /** The interface for a row store. @param find returns the row that a key of `PageCache` stands for */
  of(find: (key: Uint8Array) => object | undefined): PageCache {
    const { readMs, isOpaque = false } = this.#options
    return {
      has: (key) => {
        const row = find(key)
        return !isOpaque && (row === undefined || this.#isCached(row))
      },
      prefetch: async (keys, signal) => {
        this.prefetches++
        await this.#thread.sleep(this.prefetchDelayMs + 2 * readMs * this.#random.fraction())
        if (signal?.aborted === true) return
        for (const row of keys.map(find)) if (row !== undefined) this.#cached.add(row)
      },
      diskReads: () => this.blockingReads + this.prefetches,
    }
  }

  #isCached(row: object): boolean {
    if (this.#random.chance(this.#options.evictionChance ?? 0)) this.#cached.delete(row)
    return this.#cached.has(row)
  }
}
