import type { Clock, Steps } from '@etcd-ts/platform'
import { CompactionStopped } from './compaction.ts'
import { ScanStopped } from './scan.ts'

/** How often a compaction looks whether the reads that it waits for have ended. */
const LOOK_AGAIN_MS = 10

/** The reads that take several turns of the event loop. A compaction removes nothing that one of them may still read. */
export class LongReads {
  /** The revision of each. */
  readonly #reads = new Set<{ readonly revision: number }>();

  /**
   * Does the steps of a read.
   *
   * @param signal aborts when the rows are not those of the store any more, or it is closing
   * @throws ScanStopped
   */
  *run<Result>(steps: Steps<Result>, revision: number, signal: AbortSignal): Steps<Result> {
    const read = { revision }
    this.#reads.add(read)
    try {
      for (;;) {
        const next = steps.next()
        if (next.done === true) return next.value
        yield
        if (signal.aborted) throw new ScanStopped()
      }
    } finally {
      this.#reads.delete(read)
    }
  }

  /**
   * Resolves when no read below `revision` is under way. What is read at `revision` or later, a compaction there leaves.
   *
   * @throws CompactionStopped when the signal is aborted
   */
  async ended(revision: number, clock: Clock, signal: AbortSignal): Promise<void> {
    while ([...this.#reads].some((read) => read.revision < revision)) {
      if (!(await clock.sleep(LOOK_AGAIN_MS, signal))) throw new CompactionStopped()
    }
  }
}
