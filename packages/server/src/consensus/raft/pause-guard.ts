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
  /** The last tick before a pause, until the leader is confirmed. */
  #unconfirmedSinceMs: number | undefined

  /** @param pauseMs the shortest time between two ticks that is a pause */
  constructor(loop: Loop, clock: Clock, pauseMs: number) {
    this.#loop = loop
    this.#clock = clock
    this.#pauseMs = pauseMs
  }

  /** The time since the pause began, or 0 if proposals need not wait. */
  get heldMs(): number {
    // Requests may arrive before the tick that is overdue.
    const ms = this.#clock.monotonicMs() - (this.#unconfirmedSinceMs ?? this.#tickedMs)
    return ms >= this.#pauseMs ? ms : 0
  }

  tick(): void {
    if (this.heldMs > 0 && this.#unconfirmedSinceMs === undefined) this.#confirmLeader()
    this.#tickedMs = this.#clock.monotonicMs()
  }

  #confirmLeader(): void {
    this.#unconfirmedSinceMs = this.#tickedMs
    const release = (): boolean => {
      this.#unconfirmedSinceMs = undefined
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
