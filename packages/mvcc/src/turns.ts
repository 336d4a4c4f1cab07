import type { Clock, Task } from '@etcd-ts/platform'

/** Background work rests no longer than this for being late. */
const LATE_REST_MS_MAX = 20

/** Lets pieces of work that take several turns of the event loop run one after the other, in the order they came. */
export class Turns {
  #last: Promise<unknown> = Promise.resolve()

  run<T>(work: () => Promise<T> | T): Promise<T> {
    const done = this.#last.then(work)
    // The next piece does not care how this one ended; who asked for it does.
    this.#last = done.catch(() => undefined)
    return done
  }
}

/** Does each step in a turn of its own. */
export async function inTurns<Result>(steps: Task<Result>, clock: Clock): Promise<Result> {
  for (;;) {
    const next = steps.next()
    if (next.done === true) return next.value
    await yieldTurn(clock)
  }
}

/** Resolves when everything that waits for this thread has had its turn. */
export function yieldTurn(clock: Clock): Promise<void> {
  return new Promise((resolve) => clock.soon(resolve))
}

/**
 * Ends a turn of background work. If the turn has ended late, it had to wait for a processor, as small requests do then: so the work
 * rests as long. All members do such work at the same time, and may share a machine.
 *
 * @param dueMs when the turn should have ended
 * @param restMs to rest in any case
 */
export async function endTurn(clock: Clock, dueMs: number, restMs = 0, signal?: AbortSignal): Promise<void> {
  const lateMs = Math.min(Math.floor(clock.monotonicMs() - dueMs), LATE_REST_MS_MAX)
  const ms = Math.max(restMs, lateMs)
  await (ms > 0 ? clock.sleep(ms, signal) : yieldTurn(clock))
}
