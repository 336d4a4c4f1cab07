/**
 * Long work, written as a generator that yields after each step. A step should take well below a millisecond. The task never reads
 * a clock: the `Scheduler` decides at which yields other work runs, so state that was read before a yield may be stale after it.
 */
export type Task<Result> = Generator<void, Result, void>

export function runToCompletion<Result>(task: Task<Result>): Result {
  for (;;) {
    const next = task.next()
    if (next.done === true) return next.value
  }
}
