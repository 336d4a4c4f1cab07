import { ApiError } from '@etcd-ts/api'
import type { Barrier, Clock, Scheduler, Task } from '@etcd-ts/platform'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'

/** A watch stream of v3 or a watch of v2. Neither method may throw. */
export interface ReviewedWatch {
  /** Checks it against this member's users and roles, and calls `WatchReviews.doubt` if that fails. */
  review(): void
  /** Ends it if it is still denied. The member has applied every change that was committed before the doubt. */
  decide(): void
}

export interface WatchReviewsParts {
  readonly loop: Pick<RaftLoop, 'catchUp'>
  readonly scheduler: Scheduler
  readonly barrier: Barrier
  readonly clock: Clock
}

/** A read can fail immediately, so the next one must not follow without a pause. */
const RETRY_MS = 50

/**
 * Ends the watches that a change of users or roles no longer allows.
 *
 * A watch reviews itself before its next event, so safety does not depend on this class, which only reaches those without events.
 * One that fails its review gets no events, but is ended only after a read index: the member may be replaying an old
 * revocation, or the one that precedes a grant (`Grants`), and a later entry restores the permission.
 */
export class WatchReviews {
  /** Counts the changes of users and roles, in both APIs. */
  changes = 0
  readonly #parts: WatchReviewsParts
  readonly #watches = new Set<ReviewedWatch>()
  /** Each with the number of the first read that starts after its doubt, in ascending order. */
  readonly #doubted = new Map<ReviewedWatch, number>()
  #nextRead = 0
  #isReviewing = false
  #isDeciding = false

  constructor(parts: WatchReviewsParts) {
    this.#parts = parts
  }

  add(watch: ReviewedWatch): void {
    this.#watches.add(watch)
  }

  delete(watch: ReviewedWatch): void {
    this.#watches.delete(watch)
    this.#doubted.delete(watch)
  }

  /** Called by apply. The watches are reviewed later. */
  permissionsChanged(): void {
    this.changes++
    if (this.#isReviewing || this.#watches.size === 0) return
    const { barrier, scheduler } = this.#parts
    this.#isReviewing = true
    barrier.watch(scheduler.run(this.#reviewAll(), { priority: 'watch' }))
  }

  *#reviewAll(): Task<void> {
    let reviewed: number
    do {
      reviewed = this.changes
      for (const watch of this.#watches) {
        watch.review()
        yield
      }
    } while (reviewed !== this.changes)
    this.#isReviewing = false
  }

  doubt(watch: ReviewedWatch): void {
    this.#doubted.delete(watch)
    this.#doubted.set(watch, this.#nextRead)
    if (this.#isDeciding) return
    this.#isDeciding = true
    this.#parts.barrier.watch(this.#decideAll())
  }

  async #decideAll(): Promise<void> {
    const { loop, clock, scheduler } = this.#parts
    while (this.#doubted.size > 0) {
      const read = this.#nextRead++
      try {
        await loop.catchUp()
      } catch (error) {
        if (error instanceof ApiError && error.reason === 'stopped') break
        await clock.sleep(RETRY_MS)
        continue
      }
      await scheduler.run(this.#decideAfter(read), { priority: 'watch' })
    }
    this.#isDeciding = false
  }

  *#decideAfter(read: number): Task<void> {
    for (const [watch, firstRead] of this.#doubted) {
      if (firstRead > read) return
      this.#doubted.delete(watch)
      watch.decide()
      yield
    }
  }
}
