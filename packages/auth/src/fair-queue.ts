import { ApiError } from '@etcd-ts/api'

/** Maximum queue length per address. */
const WAITING_MAX = 256
/** With this many waiters in total, each address may queue only one. Also the maximum number of queues. */
const OVERLOAD_THRESHOLD = 2048

export interface Client {
  /** Clients with the same address share a queue. */
  readonly address: string
  /** False once the client has disconnected. Its queued job is then dropped. */
  isWaiting(): boolean
}

interface Waiter {
  readonly client: Client
  /** @param isAdmitted false if the client disconnected while it was queued */
  end(isAdmitted: boolean): void
}

/**
 * Runs jobs one at a time. Each client address has its own queue, and the queues are served round-robin, so a flood
 * from one host delays other hosts by at most one job per round.
 */
export class FairQueue {
  /** By address, in the order in which they are served. Invariant: no queue is empty. */
  readonly #queues = new Map<string, Waiter[]>()
  #waiting = 0
  #isRunning = false
  /** Creates the error for a job that finds no room. */
  readonly overloaded: () => ApiError

  constructor(overloaded = () => new ApiError('tooManyRequests')) {
    this.overloaded = overloaded
  }

  /**
   * @returns the result of `work`, or undefined if the client disconnected while it was queued
   * @throws ApiError `tooManyRequests` (as a rejection) if the address's queue is full or there are too many queues
   */
  async run<Result>(client: Client, work: () => Promise<Result> | Result): Promise<Result | undefined> {
    if (this.#isRunning && !(await this.#enqueue(client))) return undefined
    this.#isRunning = true
    try {
      return await work()
    } finally {
      this.#isRunning = this.#admitNext()
    }
  }

  #enqueue(client: Client): Promise<boolean> {
    const queue = this.#queues.get(client.address) ?? []
    const lengthMax = this.#waiting < OVERLOAD_THRESHOLD ? WAITING_MAX : 1
    if (queue.length >= lengthMax) this.#dropDisconnected(queue)
    const isNew = !this.#queues.has(client.address)
    if (queue.length >= lengthMax || (isNew && this.#queues.size >= OVERLOAD_THRESHOLD))
      throw this.overloaded()
    this.#waiting++
    this.#queues.set(client.address, queue)
    return new Promise((end) => queue.push({ client, end }))
  }

  #admitNext(): boolean {
    for (const [address, queue] of this.#queues) {
      this.#queues.delete(address)
      this.#dropDisconnected(queue)
      const next = queue.shift()
      if (next === undefined) continue
      if (queue.length > 0) this.#queues.set(address, queue)
      this.#waiting--
      next.end(true)
      return true
    }
    return false
  }

  #dropDisconnected(queue: Waiter[]): void {
    for (const waiting of queue.splice(0)) {
      if (waiting.client.isWaiting()) queue.push(waiting)
      else {
        this.#waiting--
        waiting.end(false)
      }
    }
  }
}
