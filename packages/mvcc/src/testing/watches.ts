/** A clock for tests of watches, and a way to read their events. */
import { etcdserverpb, type mvccpb } from '@etcd-ts/api'
import { type Clock, type Timer, systemClock } from '@etcd-ts/platform'
import { BATCH_HEAD_BYTES, type WatchBatch } from '../watch/event.ts'

/** A clock whose time passes by being looked at, and whose turns a test runs. */
export class TurnClock implements Clock {
  readonly wallMs = (): number => systemClock.wallMs()
  readonly setTimer = (delayMs: number, run: () => void): Timer => systemClock.setTimer(delayMs, run)
  readonly sleep = (delayMs: number): Promise<boolean> => systemClock.sleep(delayMs)
  #soon: (() => void)[] = []
  nowMs = 0
  /** So long does it take to look. */
  lookMs = 0

  monotonicMs(): number {
    return (this.nowMs += this.lookMs)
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
