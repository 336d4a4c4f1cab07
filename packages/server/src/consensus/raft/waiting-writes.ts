import { type Clock, type RetryWhileFull, isDiskFull, messageOf } from '@etcd-ts/platform'
import type { Logger } from '../../common/log/index.ts'

const RETRY_MS = 250

/**
 * The writes to one directory that have found its disk full. They are retried until there is room or the member stops,
 * so to the rest of the member a full disk is only a slow one.
 */
export class WaitingWrites {
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #signal: AbortSignal
  readonly #listeners = new Set<(error: string) => void>()
  #count = 0
  #error: string | undefined

  /** @param signal aborts when the member stops */
  constructor({ clock, logger }: { readonly clock: Clock; readonly logger: Logger }, signal: AbortSignal) {
    this.#clock = clock
    this.#logger = logger
    this.#signal = signal
  }

  /** The error that began the wait, which names the file. Undefined while no write is waiting. */
  get error(): string | undefined {
    return this.#error
  }

  /** Calls `listener` with `error` whenever a wait begins. @returns a function that unsubscribes */
  onWait(listener: (error: string) => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  readonly retry: RetryWhileFull = async (write) => {
    let isWaiting = false
    try {
      for (;;) {
        try {
          return await write()
        } catch (error) {
          if (!isDiskFull(error)) throw error
          if (!isWaiting) this.#begin(error)
          isWaiting = true
          if (!(await this.#clock.sleep(RETRY_MS, this.#signal))) throw error
        }
      }
    } finally {
      if (isWaiting) this.#end()
    }
  }

  #begin(error: unknown): void {
    if (this.#count++ > 0) return
    this.#error = messageOf(error)
    this.#logger.warn('the disk is full; waiting for room', {
      error: this.#error,
      advice: 'free space on this disk, or raise the disk quota; the member then continues',
    })
    for (const listener of this.#listeners) listener(this.#error)
  }

  #end(): void {
    if (--this.#count > 0) return
    if (!this.#signal.aborted) this.#logger.info('stopped waiting for room on the disk')
    this.#error = undefined
  }
}
