import type { Clock } from '@etcd-ts/platform/clock'

/** Shares one instance among all connections of a process. A simulation has many processes, each with its own clock. */
export function perClock<T>(Shared: new (clock: Clock) => T): (clock: Clock) => T {
  const instances = new WeakMap<Clock, T>()
  return (clock) => instances.get(clock) ?? instances.set(clock, new Shared(clock)).get(clock)!
}
