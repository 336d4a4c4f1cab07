import { ApiError } from '@etcd-ts/api'
import type { Barrier, Clock } from '@etcd-ts/platform'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'

/** Something that was admitted on this member's own copy of the permissions, and that goes on receiving data. */
export interface Admitted {
  /** Called once the member has applied every change that was committed before the admission. */
  recheck(): void
}

export interface RechecksParts {
  readonly loop: Pick<RaftLoop, 'catchUp'>
  readonly barrier: Barrier
  readonly clock: Clock
}

/**
 * A read costs more than the creation of a watch, so watches that are created in quick succession must share one. The first few
 * do not wait for that: a watch would not outlast a permission that is revoked in the meantime.
 */
const READS_PER_PERIOD_MAX = 8
const PERIOD_MS = 50

/**
 * A watch is created without a quorum, as in etcd, and so perhaps on permissions that the cluster has already revoked. No member
 * can tell that by itself. A read index therefore follows in the background, shared by all watches that wait for one. A watch
 * that passes then is never checked again, and outlasts its permission as it does in etcd.
 */
export class Rechecks {
  readonly #parts: RechecksParts
  /** Each with the number of the first read that starts after its admission, in ascending order. */
  readonly #waiting = new Map<Admitted, number>()
  #nextRead = 0
  #periodEndMs = -Infinity
  #isRunning = false

  constructor(parts: RechecksParts) {
    this.#parts = parts
  }

  add(admitted: Admitted): void {
    this.#waiting.set(admitted, this.#nextRead)
    if (this.#isRunning) return
    this.#isRunning = true
    // Deferred, so that the requests that have arrived together share the first read.
    Promise.resolve()
      .then(() => this.#run())
      .catch((error: unknown) => this.#parts.barrier.fail(error, () => (this.#isRunning = false)))
  }

  delete(admitted: Admitted): void {
    this.#waiting.delete(admitted)
  }

  async #run(): Promise<void> {
    const { loop, clock } = this.#parts
    while (this.#waiting.size > 0) {
      if (this.#nextRead % READS_PER_PERIOD_MAX === 0) {
        const leftMs = this.#periodEndMs - clock.monotonicMs()
        if (leftMs > 0) await clock.sleep(leftMs)
        this.#periodEndMs = clock.monotonicMs() + PERIOD_MS
      }
      const read = this.#nextRead++
      try {
        await loop.catchUp()
      } catch (error) {
        if (error instanceof ApiError && error.reason === 'stopped') break
        continue // it has timed out
      }
      for (const [admitted, firstRead] of this.#waiting) {
        if (firstRead > read) break
        this.#waiting.delete(admitted)
        admitted.recheck()
      }
    }
    this.#isRunning = false
  }
}
