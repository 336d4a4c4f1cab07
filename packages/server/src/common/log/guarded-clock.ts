import type { Barrier, Clock } from '@etcd-ts/platform'

/** A clock whose callbacks run behind `barrier`, for code that serves only clients or peers. */
export function guardedClock(clock: Clock, barrier: Barrier): Clock {
  return {
    monotonicMs: () => clock.monotonicMs(),
    wallMs: () => clock.wallMs(),
    setTimer: (delayMs, run) => clock.setTimer(delayMs, () => barrier.run(run)),
    soon: (run) => clock.soon(() => barrier.run(run)),
    sleep: (delayMs, signal) => clock.sleep(delayMs, signal),
  }
}
