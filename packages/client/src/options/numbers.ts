/** Checks the ranges of numbers. Numeric strings, as from environment variables, are accepted. */
import { describe } from './kinds.ts'

/** @throws RangeError unless `given` is a whole number of at least `least`, or `Infinity` */
export function countOf(name: string, given: unknown, least: number): number {
  const count = Number(given)
  if (count >= least && count === Math.floor(count)) return count
  throw new RangeError(`${name} must be a whole number of at least ${least}, not ${describe(given)}`)
}

/** @throws RangeError unless `given` is finite and not negative */
export function secondsOf(name: string, given: unknown): number {
  const seconds = Number(given)
  if (seconds >= 0 && seconds < Infinity) return seconds
  throw new RangeError(`${name} must be a finite number of seconds, 0 or more, not ${describe(given)}`)
}
