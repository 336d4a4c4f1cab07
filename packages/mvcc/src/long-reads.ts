import type { Task } from '@etcd-ts/platform'
import { ScanStopped } from './scan.ts'

/**
 * Returns the oldest revision that a reader still needs, or Infinity. Compactions above it do not begin to remove rows; one that
 * has begun goes on. It is called every few milliseconds while a compaction waits.
 */
export type HistoryHold = () => number

/** The reads that take several turns of the event loop. A compaction removes nothing that one of them may still read. */
export class LongReads {
  readonly #holds = new Set<HistoryHold>()

  /** Lets compactions wait for `hold`, until the returned function is called. */
  hold(hold: HistoryHold): () => void {
    this.#holds.add(hold)
    return () => void this.#holds.delete(hold)
  }

  /**
   * Does the steps of a read.
   *
   * @param signal aborts when the rows are not those of the store any more, or it is closing
   * @throws ScanStopped
   */
  *run<Result>(steps: Task<Result>, revision: number, signal: AbortSignal): Task<Result> {
    const release = this.hold(() => revision)
    try {
      for (;;) {
        const next = steps.next()
        if (next.done === true) return next.value
        yield
        if (signal.aborted) throw new ScanStopped()
      }
    } finally {
      release()
    }
  }

  /** Whether anybody still reads below `revision`. What is read at `revision` or later, a compaction there leaves. */
  hasAnyBelow(revision: number): boolean {
    return [...this.#holds].some((oldest) => oldest() < revision)
  }
}
