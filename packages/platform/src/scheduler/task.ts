/**
 * Long work, written as a generator that yields after each step. A step should take well below a millisecond. The task does not time
 * its steps: the `Scheduler` decides at which yields other work runs, so state that was read before a yield may be stale after it.
 */
export type Task<Result> = Generator<Wait | void, Result, void>

/** The part of an `AbortSignal` that the scheduler reads. A call that already has an "ended" flag needs no controller. */
export type TaskSignal = Pick<AbortSignal, 'aborted' | 'reason'>

/**
 * Work on other threads that makes a task's next step fast. The `Scheduler` calls it with the task's signal, and queues the task
 * again once it has settled. It must settle soon after an abort. Whoever runs a task synchronously may ignore it.
 */
export type Wait = (signal?: TaskSignal) => Promise<void>

export function runToCompletion<Result>(task: Task<Result>): Result {
  for (;;) {
    const next = task.next()
    if (next.done === true) return next.value
  }
}

/**
 * A recursive function over input whose depth and size a client chooses, which `inSteps` runs. It yields another `Recursion` to
 * call it, and nothing after each other item. Recursing with `yield*` would overflow the stack, and each step would pass through
 * all levels.
 */
export interface Recursion<Result = void> extends Generator<Recursion<unknown> | void, Result, unknown> {}

/** An item takes a microsecond at most, so a step of this many stays well within a time slice. */
const ITEMS_PER_STEP = 512

/** Runs a recursion with its stack on the heap. An exception ends all levels: they cannot catch it. */
export function* inSteps<Result>(root: Recursion<Result>): Task<Result> {
  const callers: Recursion<unknown>[] = []
  let running: Recursion<unknown> | undefined = root
  let result: unknown
  for (let items = 1; running !== undefined; items++) {
    if (items % ITEMS_PER_STEP === 0) yield
    const next: IteratorResult<Recursion<unknown> | void> = running.next(result)
    if (next.done === true) {
      result = next.value
      running = callers.pop()
    } else if (next.value !== undefined) {
      callers.push(running)
      running = next.value
    }
  }
  return result as Result
}

/** Within a `Recursion`, `yield* resultOf(inner)` calls `inner` and has its result. */
export function* resultOf<Result>(inner: Recursion<Result>): Recursion<Result> {
  return (yield inner) as Result
}
