import type { Task } from './scheduler/task.ts'

/** Items merged between yields. */
const STEP_ITEMS = 1000

/**
 * An incremental merge sort that keeps only the first `limit` items.
 *
 * Each batch becomes a sorted run, and a run is merged with its predecessor once it is at least as long. Every item
 * is therefore moved O(log n) times, and the longest uninterrupted step is the sort of one batch.
 */
export class SortedRuns<Item> {
  readonly #compare: (a: Item, b: Item) => number
  readonly #limit: number
  readonly #runs: Item[][] = []

  constructor(compare: (a: Item, b: Item) => number, limit: number) {
    this.#compare = compare
    this.#limit = limit
  }

  /** Whether `item` is already known to fall outside the limit. */
  isBeyond(item: Item): boolean {
    const run = this.#runs[0]
    return run !== undefined && run.length >= this.#limit && this.#compare(run[run.length - 1]!, item) <= 0
  }

  /** Adds a batch. The sort is stable: equal items keep their arrival order. */
  *add(batch: Item[]): Task<void> {
    let run = batch.sort(this.#compare)
    if (run.length > this.#limit) run.length = this.#limit
    for (let last = this.#runs.at(-1); last !== undefined && last.length <= run.length;) {
      this.#runs.pop()
      run = yield* this.#merge(last, run)
      last = this.#runs.at(-1)
    }
    if (run.length > 0) this.#runs.push(run)
  }

  *all(): Task<readonly Item[]> {
    let run = this.#runs.pop() ?? []
    for (let last = this.#runs.pop(); last !== undefined; last = this.#runs.pop()) {
      run = yield* this.#merge(last, run)
    }
    return run
  }

  *#merge(earlier: readonly Item[], later: readonly Item[]): Task<Item[]> {
    const merged: Item[] = []
    let i = 0
    let j = 0
    while (merged.length < this.#limit && (i < earlier.length || j < later.length)) {
      const isEarlier =
        j === later.length || (i < earlier.length && this.#compare(earlier[i]!, later[j]!) <= 0)
      merged.push(isEarlier ? earlier[i++]! : later[j++]!)
      if (merged.length % STEP_ITEMS === 0) yield
    }
    return merged
  }
}
