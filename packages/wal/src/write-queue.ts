import { type RetryWhileFull, isDiskFull } from '@etcd-ts/platform'

/**
 * Runs the WAL's operations on its files in order: immediately, unless the disk is full. The operation that finds it
 * full waits here with all later ones, so the files only ever go through the states that they would have anyway.
 */
export class WriteQueue {
  readonly #retry: RetryWhileFull | undefined
  readonly #waiting: (() => void)[] = []
  #drained: Promise<void> = Promise.resolve()

  /** @param retry undefined makes a full disk an error like any other */
  constructor(retry: RetryWhileFull | undefined) {
    this.#retry = retry
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0
  }

  /** Resolves when the queue has been empty. After a rejection it never is again. */
  get drained(): Promise<void> {
    return this.#drained
  }

  /** @param operation must be safe to repeat @throws its error, if it runs immediately and cannot be retried */
  run(operation: () => void): void {
    if (!this.isEmpty) {
      this.#waiting.push(operation)
      return
    }
    try {
      operation()
    } catch (error) {
      if (this.#retry === undefined || !isDiskFull(error)) throw error
      this.#waiting.push(operation)
      this.#drained = this.#retry(() => this.#drain())
      this.#drained.catch(() => {
        // The next sync reports it.
      })
    }
  }

  #drain(): void {
    while (!this.isEmpty) {
      this.#waiting[0]!()
      this.#waiting.shift()
    }
  }
}
