import type { Clock } from '@etcd-ts/platform'
import type { PendingRead } from './read-index.ts'

interface Loop {
  deadlineMs(): number
  read(read: PendingRead): void
  wake(): void
}

/**
 * Holds proposals after a pause of the process, until a ReadIndex round has confirmed the leader.
 *
 * The requests that have waited in the sockets may be read before the news that the peers have closed their streams, or
 * have elected another leader. Raft never sends a proposal twice, so they would be lost in a dead stream or an old term.
 */
export class PauseGuard {
  readonly #loop: Loop
  readonly #clock: Clock
  readonly #pauseMs: number
  #tickedMs = Infinity
  #isConfirming = false

  /** @param pauseMs the shortest time between two ticks that is a pause */
  constructor(loop: Loop, clock: Clock, pauseMs: number) {
    this.#loop = loop
    this.#clock = clock
    this.#pauseMs = pauseMs
  }

  /** Requests may arrive before the tick that is overdue. */
  get isHolding(): boolean {
    return this.#isConfirming || this.#clock.monotonicMs() - this.#tickedMs >= this.#pauseMs
  }

  tick(): void {
    const wasPaused = this.isHolding && !this.#isConfirming
    this.#tickedMs = this.#clock.monotonicMs()
    if (!wasPaused) return
    this.#isConfirming = true
    const release = (): boolean => {
      this.#isConfirming = false
      this.#loop.wake()
      return true
    }
    this.#loop.read({
      deadlineMs: this.#loop.deadlineMs(),
      ready: release,
      readyBefore: release,
      failed: release,
    })
  }
}
