import { ApiError } from '@etcd-ts/api'
import type { StreamCall } from '@etcd-ts/grpc'
import type { Clock } from '@etcd-ts/platform'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import { statusOf } from './respond.ts'

/** After this many consecutive checks without a leader, the streams that require one are closed. */
const CHECKS_WITHOUT_LEADER = 3

interface Needs {
  readonly wantsLeader: boolean
  readonly isWatch: boolean
  beforeEnd?: () => void
}

/** Tracks client streams, to close them when the member stops, steps aside, or has had no leader for too long. */
export class OpenStreams {
  readonly #clock: Clock
  readonly #intervalMs: number
  readonly #loop: Pick<RaftLoop, 'leader'>
  /** Ended streams are removed lazily. */
  readonly #streams = new Map<StreamCall, Needs>()
  #checksWithoutLeader = 0
  #isChecking = false
  #isOver = false

  /** @param intervalMs the time between checks: one election timeout */
  constructor(clock: Clock, intervalMs: number, loop: Pick<RaftLoop, 'leader'>) {
    this.#clock = clock
    this.#intervalMs = intervalMs
    this.#loop = loop
  }

  /** @throws ApiError `stopped` after `end` */
  add(call: StreamCall, needs: Needs): void {
    if (this.#isOver) throw new ApiError('stopped')
    this.#streams.set(call, needs)
    this.#checkLater()
  }

  /** Lets the handler of `call` send its last messages if this member ends the call. `send` must not throw. */
  beforeEnd(call: StreamCall, send: () => void): void {
    const needs = this.#streams.get(call)
    if (needs !== undefined) needs.beforeEnd = send
  }

  end(): void {
    this.#isOver = true
    this.#endThose(() => true, new ApiError('stopped'))
  }

  endWatches(error: Error): void {
    this.#endThose(({ isWatch }) => isWatch, error)
  }

  #checkLater(): void {
    if (this.#isChecking) return
    this.#isChecking = true
    this.#clock.setTimer(this.#intervalMs, () => {
      this.#isChecking = false
      this.#check()
    })
  }

  #check(): void {
    if (this.#loop.leader !== 0n) this.#checksWithoutLeader = 0
    else if (++this.#checksWithoutLeader === CHECKS_WITHOUT_LEADER)
      this.#endThose(({ wantsLeader }) => wantsLeader, new ApiError('noLeader'))
    for (const call of this.#streams.keys()) if (call.ended) this.#streams.delete(call)
    if (this.#streams.size > 0) this.#checkLater()
    else this.#checksWithoutLeader = 0
  }

  #endThose(matches: (needs: Needs) => boolean, error: Error): void {
    for (const [call, needs] of this.#streams) {
      if (!matches(needs)) continue
      this.#streams.delete(call)
      if (!call.ended) needs.beforeEnd?.()
      if (call.ended) continue
      const { onCancel } = call
      call.end(statusOf(error))
      onCancel?.('cancelled')
    }
  }
}
