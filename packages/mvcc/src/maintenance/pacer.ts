import type { Scheduler, Task } from '@etcd-ts/platform'
import type { ColdRows } from '../rows/cold-rows.ts'
import type { Mutex } from './mutex.ts'

type Pause = () => Promise<unknown>

/** A task that can ask for a pause, by yielding a function that waits. */
export type PausingTask<Result> = Generator<Pause | void, Result, void>

/**
 * The steps that a compaction takes for each step's worth of puts. Removing a row and keeping one both count twice, so a
 * compaction gets through four rows for each one that is written meanwhile.
 */
const STEPS_PER_PUT_STEP = 8

export interface PacerOptions {
  readonly scheduler: Scheduler
  /** No step is taken while another party holds it. */
  readonly mutex: Mutex
  readonly signal: AbortSignal
  readonly cold: ColdRows
  /** A counter of the puts so far, in the steps that scanning their rows takes. */
  putSteps(): number
}

interface Job {
  /** Takes one step. @returns the pause that the task asks for, if any */
  step(): Pause | void
}

/**
 * Runs the tasks of one compaction, one at a time, and keeps them ahead of the writes.
 *
 * A task runs in the background and with its pauses, so that requests hardly notice it. Writers that saturate the member would
 * outrun that for good. They therefore take the missing steps themselves (`assist`), as allocations do in Go's garbage collector.
 * They never wait for the compaction, so neither its pauses nor its commits can stall them.
 */
export class Pacer {
  readonly #options: PacerOptions
  #job: Job | undefined
  /** The value of `putSteps` up to which the compaction has taken its steps. */
  #coveredSteps: number

  constructor(options: PacerOptions) {
    this.#options = options
    const { largeRows, rowsPerStep } = options.scheduler.limits
    // The background gets a head start.
    this.#coveredSteps = options.putSteps() + largeRows / rowsPerStep
  }

  /**
   * @param onSlice called with the duration of each slice in the background
   * @returns the task's result. Rejects with the error of a step or a pause, or with the signal's reason
   */
  run<Result>(task: PausingTask<Result>, onSlice?: (tookMs: number) => void): Promise<Result> {
    return new Promise((resolve, reject) => {
      const fail = (error: unknown): void => {
        if (this.#job === job) this.#job = undefined
        reject(error)
      }
      const job: Job = {
        step: () => {
          this.#coveredSteps += 1 / STEPS_PER_PUT_STEP
          try {
            const next = task.next()
            if (next.done !== true) return next.value
            this.#job = undefined
            return resolve(next.value)
          } catch (error) {
            return fail(error)
          }
        },
      }
      this.#job = job
      this.#runInBackground(job, onSlice).catch(fail)
    })
  }

  async #runInBackground(job: Job, onSlice: ((tookMs: number) => void) | undefined): Promise<void> {
    const { scheduler, mutex, signal } = this.#options
    while (this.#job === job) {
      const pause = await mutex.run(
        () => scheduler.run(this.#untilPause(job), { priority: 'background', signal, onSlice }),
        this,
      )
      if (pause !== undefined) await pause()
    }
  }

  *#untilPause(job: Job): Task<Pause | undefined> {
    while (this.#job === job) {
      const pause = job.step()
      if (pause !== undefined) return pause
      if (this.#job === job) yield
    }
    return undefined
  }

  get isBehind(): boolean {
    const options = this.#options
    return this.#job !== undefined && options.putSteps() > this.#coveredSteps && !options.signal.aborted
  }

  /** Takes steps, without the pauses, for as long as the compaction is behind. */
  *assist(): Task<void> {
    const options = this.#options
    while (this.isBehind) {
      // A hash can take seconds. Making up for all of them afterwards would stop the writes for as long.
      if (options.mutex.excludes(this)) this.#coveredSteps = options.putSteps()
      else {
        options.cold.timed(() => this.#job!.step())
        yield options.cold.pause()
      }
    }
  }
}
