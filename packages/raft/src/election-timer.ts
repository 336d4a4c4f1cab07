import type { RaftOptions } from './options.ts'

type TimerOptions = Pick<RaftOptions, 'electionTicks' | 'random'>

/** Counts the ticks since a member last had a reason not to campaign, or since a leader last checked its quorum. */
export class ElectionTimer {
  ticks = 0
  /** A reluctant member lets every other voter time out first. */
  isReluctant = false
  readonly #options: TimerOptions
  /** Random, so that votes are rarely split (dissertation, section 3.4). */
  #extraTicks = 0

  constructor(options: TimerOptions) {
    this.#options = options
    this.redraw()
  }

  /** Whether less than the shortest election timeout has passed. */
  get isWithinTimeout(): boolean {
    return this.ticks < this.#options.electionTicks
  }

  get hasExpired(): boolean {
    return this.ticks >= (this.isReluctant ? 3 : 1) * this.#options.electionTicks + this.#extraTicks
  }

  restart(): void {
    this.ticks = 0
  }

  /** Restarts with a new timeout. */
  redraw(): void {
    this.ticks = 0
    this.#extraTicks = this.#options.random.below(this.#options.electionTicks)
  }
}
