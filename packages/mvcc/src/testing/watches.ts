/** A clock and an event decoder for watch tests. */
import { etcdserverpb, type mvccpb } from '@etcd-ts/api'
import { type Clock, type Timer, systemClock } from '@etcd-ts/platform'
import { BATCH_HEAD_BYTES, type WatchBatch } from '../watch/event.ts'

/** A clock that advances on each read, and whose event-loop iterations the test runs manually. */
export class TurnClock implements Clock {
  readonly wallMs = (): number => systemClock.wallMs()
  readonly sleep = (delayMs: number): Promise<boolean> => systemClock.sleep(delayMs)
  #soon: (() => void)[] = []
  readonly #timers = new Map<() => void, number>()
  nowMs = 0
  /** How far each read advances the clock. */
  lookMs = 0

  monotonicMs(): number {
    return (this.nowMs += this.lookMs)
  }

  setTimer(delayMs: number, run: () => void): Timer {
    this.#timers.set(run, this.nowMs + delayMs)
    return { cancel: () => void this.#timers.delete(run) }
  }

  /** Moves the time forward and fires the timers that are due. */
  advance(deltaMs: number): void {
    this.nowMs += deltaMs
    for (const [run, dueMs] of this.#timers) if (dueMs <= this.nowMs && this.#timers.delete(run)) run()
  }

  soon(run: () => void): void {
    this.#soon.push(run)
  }

  /** @returns whether there was anything to run */
  turn(): boolean {
    const due = this.#soon
    this.#soon = []
    for (const run of due) run()
    return due.length > 0
  }
}

export function eventsOf({ bytes }: WatchBatch): mvccpb.Event[] {
  return etcdserverpb.WatchResponse.decode(bytes, BATCH_HEAD_BYTES).events
}
