/**
 * Lets the read-modify-write calls of one client on one key commit one after another. If n of them raced, each round
 * would have one winner, for n² requests in all. Their correctness never depends on it.
 */
import { ApiError } from '@etcd-ts/api'
import type { Calls, Limits } from './calls.ts'
import type { Found } from './requests.ts'

/** After this long, the next call starts anyway. The application's function may be slow, or wait for that very call. */
const TURN_MS_MAX = 1000

type State = Found<Uint8Array>

/** The right to try a conditional write without competition from the same client. */
export interface Turn {
  /** What the previous turn wrote, if that turn began after this one was requested. */
  readonly latest: State | undefined
  /** Ends a turn that has written or had a conflict. Has no effect once the turn is over. */
  end(written?: State): void
  /**
   * Ends a turn that had nothing to write. The waiters may have nothing either, so two of them start: n slow functions
   * then take log n rounds. Has no effect once the turn is over.
   */
  pass(): void
}

type Waiter = (turn: Turn) => void

interface Queue {
  /** The number of turns in progress. More than one only after a `pass`. */
  running: number
  /** Oldest first, each with `turnsBegun` when it arrived. */
  readonly waiters: Map<Waiter, number>
}

/** The queue of each key with a turn in progress. */
const clients = new WeakMap<Calls, Map<string, Queue>>()
let turnsBegun = 0

/**
 * @param key with its prefix
 * @throws EtcdError on timeout, on cancellation, or when the client is closed
 */
export async function takeTurn(calls: Calls, key: string, limits: Limits): Promise<Turn> {
  const queues = clients.get(calls) ?? new Map<string, Queue>()
  clients.set(calls, queues)
  const queue = queues.get(key) ?? { running: 0, waiters: new Map<Waiter, number>() }

  const begin = (latest: State | undefined): Turn => {
    const number = ++turnsBegun
    let isOver = false
    queue.running++
    const finish = (successors: number, written?: State): void => {
      if (isOver) return
      isOver = true
      timer.cancel()
      queue.running--
      for (const [start, arrival] of queue.waiters) {
        if (successors-- === 0) break
        queue.waiters.delete(start)
        // An earlier turn may have written before the next call started, and that call must not see an old value.
        start(begin(arrival < number ? written : undefined))
      }
      if (queue.running === 0) queues.delete(key)
    }
    const end = (written?: State): void => finish(queue.running === 1 ? 1 : 0, written)
    const timer = calls.clock.setTimer(TURN_MS_MAX, () => end())
    return { latest, end, pass: () => finish(2) }
  }

  if (!queues.has(key)) {
    queues.set(key, queue)
    return begin(undefined)
  }
  return calls.waiting(limits, (signal) => {
    return new Promise<Turn>((start, reject) => {
      const leave = (): void => {
        queue.waiters.delete(start)
        reject(calls.errorOf(new ApiError('contextCanceled'), signal))
      }
      queue.waiters.set(start, turnsBegun)
      if (signal.aborted) leave()
      else signal.addEventListener('abort', leave)
    })
  })
}
