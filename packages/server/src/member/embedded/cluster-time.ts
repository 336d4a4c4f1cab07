import { type Clock, SimClock, systemClock, type Timer } from '@etcd-ts/platform'

/** The time source of a test cluster. */
export interface ClusterTime {
  readonly clock: Clock
  /** Advances the clock and runs the timers that become due. */
  advance(deltaMs: number): Promise<void>
  /** Advances the clock at the real rate until `work` settles. */
  during<Result>(work: Promise<Result>): Promise<Result>
}

export const realTime: ClusterTime = {
  clock: systemClock,
  advance: () =>
    Promise.reject(new Error("advance() needs simulated time: start the cluster with { time: 'simulated' }")),
  during: (work) => work,
}

/**
 * Event-loop iterations to run after each timer. A message between members takes one, and so does each reaction to
 * it.
 */
const ITERATIONS = 8
const STEP_MS = 5

/** A clock that advances only when the test says so. Work that needs no timer still runs immediately. */
export class SimulatedTime extends SimClock implements ClusterTime {
  #passing = Promise.resolve()
  /** The number of `during` calls in progress. */
  #pending = 0
  #isRunning = false

  constructor() {
    super(systemClock.wallMs())
  }

  get clock(): Clock {
    return this
  }

  override soon(run: () => void): void {
    systemClock.soon(run)
  }

  override setTimer(delayMs: number, run: () => void): Timer {
    if (delayMs > 0) return super.setTimer(delayMs, run)
    let isCancelled = false
    systemClock.soon(() => {
      if (!isCancelled) run()
    })
    return {
      cancel: () => {
        isCancelled = true
      },
    }
  }

  override advance(deltaMs: number): Promise<void> {
    // Serializes concurrent callers.
    const passed = this.#passing.then(() => super.advance(deltaMs))
    this.#passing = passed.catch(() => undefined) // reported through `passed`
    return passed
  }

  async during<Result>(work: Promise<Result>): Promise<Result> {
    this.#pending++
    if (!this.#isRunning) void this.#run()
    try {
      return await work
    } finally {
      this.#pending--
      await this.#passing
    }
  }

  async #run(): Promise<void> {
    this.#isRunning = true
    // Fixed steps, so that simulated time slows down on a busy machine.
    while (this.#pending > 0) {
      await this.advance(STEP_MS)
      await systemClock.sleep(STEP_MS)
    }
    this.#isRunning = false
  }

  /** Waits until the members have handled a timer's consequences, including the messages that it causes. */
  protected override async settled(): Promise<void> {
    for (let iteration = 0; iteration < ITERATIONS; iteration++) await super.settled()
  }
}
