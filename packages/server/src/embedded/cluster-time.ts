import { type Clock, SimClock, systemClock, type Timer } from '@etcd-ts/platform'

/** The time of a cluster for tests. */
export interface ClusterTime {
  readonly clock: Clock
  /** Lets time pass, with all that happens meanwhile. */
  advance(deltaMs: number): Promise<void>
  /** Lets time pass as it does outside until `work` has ended. */
  during<Result>(work: Promise<Result>): Promise<Result>
}

export const realTime: ClusterTime = {
  clock: systemClock,
  advance: () =>
    Promise.reject(new Error("the time of this cluster is real: start it with { time: 'simulated' }")),
  during: (work) => work,
}

/** How far members get in one turn: a message between them takes one, and so does what follows from it. */
const ITERATIONS = 8
const STEP_MS = 5

/** Time that stands still until the test lets it pass. What members do without waiting, they do at any time. */
export class SimulatedTime extends SimClock implements ClusterTime {
  #passing = Promise.resolve()
  /** What needs time to pass as it does outside. */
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
    // Several callers may let time pass at once.
    const passed = this.#passing.then(() => super.advance(deltaMs))
    this.#passing = passed.catch(() => undefined) // whoever let time pass gets the error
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
    // On a busy machine it passes more slowly.
    while (this.#pending > 0) {
      await this.advance(STEP_MS)
      await systemClock.sleep(STEP_MS)
    }
    this.#isRunning = false
  }

  /** The members have done what follows from a timer, also by messages to each other. */
  protected override async settled(): Promise<void> {
    for (let iteration = 0; iteration < ITERATIONS; iteration++) await super.settled()
  }
}
