import { ApiError } from '@etcd-ts/api'

/** The part of an `AbortSignal` that `Slots` uses. */
export interface QueueSignal extends Pick<AbortSignal, 'aborted' | 'reason'> {
  addEventListener(type: 'abort', listener: () => void): void
  removeEventListener?(type: 'abort', listener: () => void): void
}

/**
 * Limits how many requests use a fixed resource at a time, such as a reader slot of the backend or a worker thread. The
 * others wait in order. The member's own work takes no slot, so requests cannot keep it from that resource.
 */
export class Slots {
  readonly #waiting = new Set<() => void>()
  readonly #waitingMax: number
  #free: number

  /** @param options `waitingMax` is for requests that the memory budget does not count while they wait */
  constructor(count: number, { waitingMax = Infinity } = {}) {
    this.#free = count
    this.#waitingMax = waitingMax
  }

  get isFull(): boolean {
    return this.#free === 0
  }

  get hasWaiters(): boolean {
    return this.#waiting.size > 0
  }

  /**
   * Runs `work` in a slot, synchronously if one is free.
   *
   * @param signal removes the request from the queue; it does not interrupt `work`
   * @throws ApiError `tooManyRequests` if the queue is full; the reason of `signal`
   */
  async run<Result>(work: () => Promise<Result>, signal?: QueueSignal): Promise<Result> {
    if (signal?.aborted === true) throw signal.reason
    if (this.#free > 0) this.#free--
    else await this.#wait(signal)
    try {
      return await work()
    } finally {
      const [admitNext] = this.#waiting
      if (admitNext === undefined) this.#free++
      else admitNext()
    }
  }

  #wait(signal: QueueSignal | undefined): Promise<void> {
    if (this.#waiting.size >= this.#waitingMax) throw new ApiError('tooManyRequests')
    return new Promise((resolve, reject) => {
      const leave = (): void => {
        this.#waiting.delete(leave)
        signal?.removeEventListener?.('abort', leave)
        if (signal?.aborted === true) reject(signal.reason)
        else resolve()
      }
      this.#waiting.add(leave)
      signal?.addEventListener('abort', leave)
    })
  }
}
