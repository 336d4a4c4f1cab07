import type { Clock } from '../clock.ts'
import { type Limits, type SchedulerOptions, limitsOf } from './limits.ts'
import type { Task, TaskSignal, Wait } from './task.ts'

/** Highest first. */
const PRIORITIES = ['raft', 'watch', 'request', 'background'] as const
export type Priority = (typeof PRIORITIES)[number]

/** A priority whose tasks were passed over in this many consecutive slices goes first, so that none starves. */
const SLICES_MISSED_MAX = 4
/**
 * `expectMore` can suppress the slice in this many consecutive iterations. Without a limit, a steady stream of new
 * connections would stop all tasks, including the apply of a large entry.
 */
const ITERATIONS_SKIPPED_MAX = 8
/** Bounds the rest after a background slice that ran late, for example because the process was descheduled. */
const REST_MS_MAX = 20
/** How much rest each Raft or watch batch buys. A few dozen writes per second are enough to halve background work. */
const REST_MS_PER_BATCH = 10

export interface RunOptions {
  readonly priority: Priority
  /** Checked before each slice of the task. Once it has aborted, the task runs only its `finally` blocks. */
  readonly signal?: TaskSignal | undefined
  /** Starts with `runInline`, and queues only what is left. */
  readonly inline?: boolean
  /** Called with the duration of each slice of the task. */
  readonly onSlice?: ((tookMs: number) => void) | undefined
}

interface Job {
  readonly task: Task<unknown>
  readonly options: RunOptions
  resolve(result: unknown): void
  reject(error: unknown): void
}

interface Queue {
  /** Served round-robin. */
  readonly jobs: Job[]
  slicesMissed: number
}

/**
 * Shares the event loop between long tasks and everything else. In each iteration, all queued tasks together get one time slice,
 * in the order of their priorities. I/O and short requests are handled between slices.
 *
 * Background tasks rest for as long as they have run, but only on credit that Raft and watch batches have earned. An idle
 * member earns almost none, so they run at full speed there.
 */
export class Scheduler {
  readonly limits: Limits
  readonly #clock: Clock
  /** In the order of `PRIORITIES`. */
  readonly #queues = PRIORITIES.map((): Queue => ({ jobs: [], slicesMissed: 0 }))
  readonly #background = this.#queues.at(-1)!
  /** Identifies the latest scheduled slice, or is 0 if there is none. The callback of a superseded slice does nothing. */
  #scheduled = 0
  #lastId = 0
  /** The highest priority for which `beforeSlice` has already postponed the scheduled slice. */
  #postponedFor: number = PRIORITIES.length
  #expectsMore = false
  #iterationsSkipped = 0
  /** The calls of `beforeSlice` whose credit has not been spent on rests yet. */
  #batchesServed = 0
  #isResting = false

  constructor(clock: Clock, options: SchedulerOptions = {}) {
    this.#clock = clock
    this.limits = limitsOf(options)
  }

  /**
   * Queues a task. Unless `inline` is set, its first step runs after this call has returned.
   *
   * @returns the task's result. Rejects with the error that a step throws, or with the signal's reason
   */
  run<Result>(task: Task<Result>, options: RunOptions): Promise<Result> {
    return new Promise((resolve, reject) => {
      const done = options.inline === true && !options.signal?.aborted ? this.runInline(task) : undefined
      if (done !== undefined) return resolve(done.value)
      this.#queues[PRIORITIES.indexOf(options.priority)]!.jobs.push({ task, options, resolve, reject })
      this.#wake()
    })
  }

  /**
   * Runs a task synchronously if it is short. Every log entry is applied this way, so it allocates nothing and reads no clock.
   *
   * @returns undefined if steps are left, which the caller passes on to `run`
   */
  runInline<Result>(task: Task<Result>): IteratorReturnResult<Result> | undefined {
    const { inlineRows, rowsPerStep } = this.limits
    for (let rows = 0; rows <= inlineRows; rows += rowsPerStep) {
      const next = task.next()
      if (next.done === true) return next
      if (next.value !== undefined) break
    }
    return undefined
  }

  /**
   * Runs a task synchronously for the length of one slice. This is for work that cannot queue but can stop early.
   *
   * @returns undefined if steps are left
   */
  runSlice<Result>(task: Task<Result>): IteratorReturnResult<Result> | undefined {
    const next = this.#runUntil(task, this.#clock.monotonicMs() + this.limits.sliceMs)
    return next.done === true ? next : undefined
  }

  /** The `yield` of an async loop that cannot be a generator: resolves after the next slice in which its priority is served. */
  pause(options: RunOptions): Promise<void> {
    return this.run(emptyTask(), options)
  }

  /**
   * Like `pause`, for background work that runs outside the scheduler or on another thread. Rests for up to `durationMs` first.
   *
   * @param requests the requests served since the caller's last call, if it knows. Each counts as a batch, because a saturated
   *   member runs few but large batches
   * @param msPerBatch a lower value suits work that a client waits for: only a heavy load then slows it down
   */
  rest(durationMs: number, { requests = 0, msPerBatch = REST_MS_PER_BATCH } = {}): Promise<void> {
    this.#batchesServed += requests
    this.#rest(Math.ceil(durationMs), msPerBatch)
    return this.pause({ priority: 'background' })
  }

  /** Calls `run` after the events that have already arrived, and ahead of the next slice. `run` must be short. */
  beforeSlice(priority: 'raft' | 'watch', run: () => void): void {
    this.#clock.soon(run)
    this.#batchesServed++
    if (this.#scheduled === 0) return
    // A slice is postponed at most once for each priority. Otherwise a busy Raft loop would starve all tasks.
    const rank = PRIORITIES.indexOf(priority)
    if (rank >= this.#postponedFor) return
    this.#postponedFor = rank
    this.#schedule()
  }

  /**
   * Skips the next slice, because more input is likely to be waiting. Node accepts one connection per iteration, so the last of a
   * hundred new clients would otherwise wait for a hundred slices.
   */
  expectMore(): void {
    this.#expectsMore = true
  }

  readonly #isRunnable = (queue: Queue): boolean =>
    queue.jobs.length > 0 && !(queue === this.#background && this.#isResting)

  #wake(): void {
    if (this.#scheduled === 0 && this.#queues.some(this.#isRunnable)) this.#schedule()
  }

  #schedule(): void {
    const id = ++this.#lastId
    this.#scheduled = id
    this.#clock.soon(() => {
      if (id === this.#scheduled) this.#iterate()
    })
  }

  #iterate(): void {
    const isSkipped = this.#expectsMore && this.#iterationsSkipped < ITERATIONS_SKIPPED_MAX
    this.#iterationsSkipped = isSkipped ? this.#iterationsSkipped + 1 : 0
    this.#expectsMore = false
    this.#scheduled = 0
    this.#postponedFor = PRIORITIES.length
    if (!isSkipped) this.#serveQueues()
    this.#wake()
  }

  /** Runs one slice. */
  #serveQueues(): void {
    let nowMs = this.#clock.monotonicMs()
    const endMs = nowMs + this.limits.sliceMs
    const runnable = this.#queues.filter(this.#isRunnable)
    const starved = runnable.filter(({ slicesMissed }) => slicesMissed >= SLICES_MISSED_MAX)
    starved.sort((a, b) => b.slicesMissed - a.slicesMissed)
    for (const queue of runnable) queue.slicesMissed++
    for (const queue of new Set([...starved, ...runnable])) {
      queue.slicesMissed = 0
      const startMs = nowMs
      do nowMs = this.#serve(queue, nowMs, endMs)
      while (queue.jobs.length > 0 && nowMs < endMs)
      if (queue === this.#background) this.#rest(nowMs - startMs)
      if (nowMs >= endMs) return
    }
  }

  /** Runs the first job of a queue until it is done, waits, or the slice is over. @returns the time at which it stopped */
  #serve({ jobs }: Queue, startMs: number, endMs: number): number {
    const job = jobs.shift()!
    const { signal, onSlice } = job.options
    try {
      if (signal?.aborted === true) {
        job.task.return(undefined)
        throw signal.reason
      }
      const next = this.#runUntil(job.task, endMs)
      onSlice?.(this.#clock.monotonicMs() - startMs)
      if (next.done === true) job.resolve(next.value)
      else if (next.value === undefined) jobs.push(job)
      else this.#park(job, jobs, next.value)
    } catch (error) {
      job.reject(error)
    }
    return this.#clock.monotonicMs()
  }

  #park(job: Job, jobs: Job[], wait: Wait): void {
    const resume = (): void => {
      jobs.push(job)
      this.#wake()
    }
    wait(job.options.signal).then(resume, resume)
  }

  /** Runs at least one step. */
  #runUntil<Result>(task: Task<Result>, endMs: number): IteratorResult<Wait | void, Result> {
    for (;;) {
      const next = task.next()
      if (next.done === true || next.value !== undefined || this.#clock.monotonicMs() >= endMs) return next
    }
  }

  /** All members compact at the same time and may share a machine, so a rest also frees the CPU for the others. */
  #rest(workedMs: number, msPerBatch = REST_MS_PER_BATCH): void {
    const creditMs = Math.min(this.#batchesServed * msPerBatch, REST_MS_MAX)
    const restMs = Math.round(Math.min(workedMs, creditMs))
    if (restMs === 0) return
    this.#batchesServed = Math.max(0, creditMs - restMs) / msPerBatch
    this.#isResting = true
    void this.#clock.sleep(restMs).then(() => {
      this.#isResting = false
      this.#wake()
    })
  }
}

function* emptyTask(): Task<void> {
  // It ends in its first step.
}
