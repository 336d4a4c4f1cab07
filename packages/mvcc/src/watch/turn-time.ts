import type { Clock } from '@etcd-ts/platform'

/** So long may synced watchers be served before the event loop gets its turn. */
const WORK_MS = 2
/** The time is looked at once for so many batches. */
const BATCHES_PER_LOOK = 16

/** How long the watchers that are synced may be served in this turn of the event loop. */
export class TurnTime {
  readonly #clock: Clock
  #endMs = 0
  #looks = 0
  #isOver = false

  constructor(clock: Clock) {
    this.#clock = clock
  }

  begin(): void {
    this.#endMs = this.#clock.monotonicMs() + WORK_MS
    this.#looks = 0
    this.#isOver = false
  }

  isOver(): boolean {
    if (!this.#isOver && ++this.#looks % BATCHES_PER_LOOK === 0)
      this.#isOver = this.#clock.monotonicMs() >= this.#endMs
    return this.#isOver
  }
}
