import type { PolledCompaction } from '@etcd-ts/data-dir'
import { type Keeping, isCompacted } from './keeping.ts'

interface Polled {
  /** The oldest readable revision. */
  readonly oldest: number
  /** The cluster's revision just before the poll. */
  readonly newest: number
}

/**
 * Tracks a cluster's compaction revision. No cheap request reports it, so it is found by a binary search for the
 * oldest readable revision.
 */
export class CompactionPoll {
  readonly #keeping: Keeping
  #saved: Polled
  #polled: Polled

  constructor(keeping: Keeping) {
    this.#keeping = keeping
    this.#saved = this.#polled = { oldest: 1, newest: keeping.writer.revision }
  }

  /**
   * Returns the latest compaction, unless it is already saved.
   *
   * @param newest the revision that the cluster has just reported
   * @throws ApiError, RpcError
   */
  async poll(newest: number): Promise<PolledCompaction | undefined> {
    const oldest = await this.#oldest(newest)
    this.#polled = { oldest, newest }
    return oldest > this.#saved.oldest ? { revision: oldest, notBefore: this.#saved.newest } : undefined
  }

  saved(): void {
    this.#saved = this.#polled
  }

  async #oldest(newest: number): Promise<number> {
    let compacted = this.#saved.oldest
    if (!(await isCompacted(this.#keeping, compacted))) return compacted
    let oldest = Math.max(newest, compacted + 1)
    while (compacted + 1 < oldest) {
      const middle = Math.floor((compacted + oldest) / 2)
      if (await isCompacted(this.#keeping, middle)) compacted = middle
      else oldest = middle
    }
    return oldest
  }
}
