import assert from 'node:assert/strict'
import { setImmediate as nextIteration } from 'node:timers/promises'
import { type Clock, systemClock } from '@etcd-ts/platform'
import { SeededRandom, SimPageCache, type SimPageCacheOptions } from '@etcd-ts/testkit'

/** With `opaque` rows, the page cache never reports a row as cached, as on macOS. */
export const DISK_KINDS = ['warm', 'cold', 'opaque'] as const
export type DiskKind = (typeof DISK_KINDS)[number]

/** Makes the rows of a `TestStore` cold. A prefetch takes one event-loop iteration for each simulated millisecond. */
export class ColdDisk {
  readonly cache: SimPageCache
  /** The store's clock. Only the disk advances it, so the machine's speed does not decide which rows are checked. */
  readonly clock: Clock = { ...systemClock, monotonicMs: () => this.#nowMs }
  #nowMs = 0

  /** @param iteration resolves in the next event-loop iteration */
  constructor(options: SimPageCacheOptions, seed: number, iteration: () => Promise<void> = nextIteration) {
    this.cache = new SimPageCache(options, new SeededRandom(seed), {
      block: (ms) => (this.#nowMs += ms),
      sleep: async (ms) => {
        for (let i = 0; i < ms; i++) await iteration()
        this.#nowMs += ms
      },
    })
  }

  /** A disk for a model check. @returns undefined for warm rows */
  static of(kind: DiskKind, seed: number, iteration?: () => Promise<void>): ColdDisk | undefined {
    if (kind === 'warm') return undefined
    const options = { readMs: 2, evictionChance: seed % 2 === 0 ? 0.1 : 0.4, isOpaque: kind === 'opaque' }
    return new ColdDisk(options, seed, iteration)
  }

  /** Asserts that a model check has taken the cold path. */
  checkUsed(): void {
    assert.ok(this.cache.prefetches > 0, 'no row was prefetched')
  }
}
