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
  /** Starts the next turn. Idempotent. */
  end(written?: State): void
}

type Waiter = (turn: Turn) => void

/** For each key with a turn in progress, its waiters, oldest first, and `turnsBegun` when they arrived. */
const clients = new WeakMap<Calls, Map<string, Map<Waiter, number>>>()
let turnsBegun = 0

/**
 * @param key with its prefix
 * @throws EtcdError on timeout, on cancellation, or when the client is closed
 */
export async function takeTurn(calls: Calls, key: string, limits: Limits): Promise<Turn> {
  const queues = clients.get(calls) ?? new Map<string, Map<Waiter, number>>()
  clients.set(calls, queues)
  const queue = queues.get(key) ?? new Map<Waiter, number>()

  const begin = (latest: State | undefined): Turn => {
    const number = ++turnsBegun
    let isOver = false
    const end = (written?: State): void => {
      if (isOver) return
      isOver = true
      timer.cancel()
      const [next] = queue
      if (next === undefined) return void queues.delete(key)
      const [start, arrival] = next
      queue.delete(start)
      // An earlier turn may have written before the next call started, and that call must not see an old value.
      start(begin(arrival < number ? written : undefined))
    }
    const timer = calls.clock.setTimer(TURN_MS_MAX, () => end())
    return { latest, end }
  }

  if (!queues.has(key)) {
    queues.set(key, queue)
    return begin(undefined)
  }
  return calls.waiting(limits, (signal) => {
    return new Promise<Turn>((start, reject) => {
      const leave = (): void => {
        queue.delete(start)
        reject(calls.errorOf(new ApiError('contextCanceled'), signal))
      }
      queue.set(start, turnsBegun)
      if (signal.aborted) leave()
      else signal.addEventListener('abort', leave)
    })
  })
}
