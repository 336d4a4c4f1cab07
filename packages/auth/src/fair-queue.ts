import { ApiError } from '@etcd-ts/api'

/** How many may wait in one queue. */
const WAITING_MAX = 256
/** Once so many wait in all, a queue holds one at most, and there are at most so many queues. */
const OVERLOAD_THRESHOLD = 2048

/** Who wants something done. */
export interface Client {
  /** Clients of one address share a queue. */
  readonly address: string
  /** False once he has left: then he loses his place. */
  isWaiting(): boolean
}

interface Waiter {
  readonly client: Client
  /** @param isTurn false when he has left */
  end(isAdmitted: boolean): void
}

/**
 * Does one thing at a time for clients who have to wait. There is a queue for each address, and each of them in turn has its
 * first one served, so that a flood from one host delays the others by one thing at most.
 */
export class FairQueue {
  /** By address. The first one is next, and none is empty. */
  readonly #queues = new Map<string, Waiter[]>()
  #waiting = 0
  #isRunning = false

  /**
   * @returns the result of `work`, or undefined when the client has left before his turn
   * @throws ApiError `tooManyRequests` (as a rejection) when too many of his address wait, or too many addresses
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
      throw new ApiError('tooManyRequests')
    this.#waiting++
    this.#queues.set(client.address, queue)
    return new Promise((end) => queue.push({ client, end }))
  }

  /** @returns whether there was anybody */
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
