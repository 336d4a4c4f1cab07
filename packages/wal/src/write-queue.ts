import type { RetryWhileFull } from '@etcd-ts/platform'

/**
 * Runs the WAL's operations on its files one at a time, in order. One that finds the disk full or frozen waits here with
 * all later ones, so the files only ever go through the states that they would have anyway.
 */
export class WriteQueue {
  readonly #retry: RetryWhileFull
  readonly #onFailure: (error: unknown) => void
  #unfinished = 0
  #last: Promise<void> = Promise.resolve()

  /** @param retry undefined makes a full disk an error like any other */
  constructor(retry: RetryWhileFull | undefined, onFailure: (error: unknown) => void) {
    this.#retry = retry ?? (async (operation) => operation())
    this.#onFailure = onFailure
  }

  /** Resolves when the operations so far are done. After one has failed, no other runs, and this always rejects. */
  get done(): Promise<void> {
    return this.#last
  }

  /** @param operation must be safe to repeat after it has found the disk full */
  add(operation: () => Promise<void>): void {
    this.#last =
      this.#unfinished++ === 0 ? this.#retry(operation) : this.#last.then(() => this.#retry(operation))
    this.#last.then(this.#finished, this.#onFailure)
  }

  readonly #finished = (): void => void this.#unfinished--
}
