import { constants, getPriority, setPriority } from 'node:os'
import { systemClock } from './clock.ts'

/**
 * Lets other threads go first where this one competes with them for a processor: it gets about a tenth then. With the lowest priority
 * it would hardly run on a busy machine. Only Linux has priorities for single threads, so nothing changes elsewhere.
 */
function giveWay(): void {
  if (process.platform !== 'linux') return
  try {
    setPriority(Math.max(getPriority(), constants.priority.PRIORITY_BELOW_NORMAL))
  } catch {
    // Some sandboxes forbid it, and the work can be done all the same.
  }
}

/** How much longer a thread rests than it works while the rest of the process keeps a processor busy. */
const REST_PER_WORK = 9
/** A timer cannot be shorter. */
const REST_MS_MIN = 1
const LOOK_EVERY_MS = 50

/**
 * Makes long work on a thread of its own give way to the rest of the process: in a busy one the thread rests after each step. A low
 * priority is not enough, because whoever wakes up may have to wait until the running thread has used up its slice of the processor.
 */
export class ModestWork {
  #workedMs = 0
  #owedMs = 0
  /** The part of a processor that the other threads of the process use. */
  #load = 1
  #lookedMs = systemClock.monotonicMs()
  #cpu = process.cpuUsage()

  constructor() {
    giveWay()
  }

  /** Does a step, which should take a millisecond or less. */
  step<Result>(run: () => Result): Result {
    const beganMs = systemClock.monotonicMs()
    const result = run()
    const workedMs = systemClock.monotonicMs() - beganMs
    this.#workedMs += workedMs
    this.#owedMs += workedMs * REST_PER_WORK * this.#load
    return result
  }

  /** Resolves when it is time for the next step, and not before the events that have arrived are handled. */
  async rest(): Promise<void> {
    if (systemClock.monotonicMs() - this.#lookedMs >= LOOK_EVERY_MS) this.#look()
    if (this.#owedMs < REST_MS_MIN) return new Promise((resolve) => systemClock.soon(resolve))
    await systemClock.sleep(this.#owedMs)
    this.#owedMs = 0
  }

  #look(): void {
    const nowMs = systemClock.monotonicMs()
    const { user, system } = process.cpuUsage(this.#cpu)
    const othersMs = (user + system) / 1000 - this.#workedMs
    this.#load = Math.min(Math.max(othersMs / (nowMs - this.#lookedMs), 0), 1)
    this.#lookedMs = nowMs
    this.#cpu = process.cpuUsage()
    this.#workedMs = 0
  }
}
