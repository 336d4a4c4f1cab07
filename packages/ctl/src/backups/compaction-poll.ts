import type { PolledCompaction } from '@etcd-ts/data-dir'
import { type Keeping, isCompacted } from './keeping.ts'

interface Polled {
  /** The oldest revision that could be read. */
  readonly oldest: number
  /** The cluster's revision just before. */
  readonly newest: number
}

/** Follows the compactions of a cluster. No cheap request reports them, but a read of a compacted revision fails. */
export class CompactionPoll {
  readonly #keeping: Keeping
  #saved: Polled
  #polled: Polled

  constructor(keeping: Keeping) {
    this.#keeping = keeping
    this.#saved = this.#polled = { oldest: 1, newest: keeping.writer.revision }
  }

  /**
   * Returns the newest compaction, unless it is saved.
   *
   * @param newest the revision that the cluster has just reported
   * @throws ApiError, RpcError
   */
  async poll(newest: number): Promise<PolledCompaction | undefined> {
    const oldest = await this.#oldest(newest)
    this.#polled = { oldest, newest }
    return oldest > this.#saved.oldest ? { revision: oldest, notBefore: this.#saved.newest } : undefined
  }

  /** The result of the last poll is in the backups. */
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
