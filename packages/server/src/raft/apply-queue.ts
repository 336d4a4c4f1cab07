import type { LongWork } from '@etcd-ts/platform'
import type { Message } from '@etcd-ts/raft'
import type { EntryApplier } from './driven-parts.ts'

export interface ApplyQueueOptions {
  readonly longWork: LongWork
  readonly applier: EntryApplier
  /** Is called when all entries of a message have been applied. */
  applied(message: Message): void
  /** Is called after `applied` when the entries took more than the turn in which they came. */
  resumed(): void
  failed(error: unknown): void
}

/**
 * Applies the entries that Raft hands over, in their order and at once. Only a large entry shares the event loop with other work;
 * those behind it wait until it is done.
 */
export class ApplyQueue {
  readonly #options: ApplyQueueOptions
  /** Set while a large entry is applied, or entries wait for other work. */
  #applying: Promise<void> | undefined
  #held: Message[] = []
  #isStopped = false

  constructor(options: ApplyQueueOptions) {
    this.#options = options
  }

  /** Whether a large entry is being applied. */
  get isBusy(): boolean {
    return this.#applying !== undefined
  }

  add(message: Message): void {
    if (this.#applying !== undefined) {
      this.#held.push(message)
      return
    }
    const { longWork, applier } = this.#options
    const steps = applier.apply(message.entries)
    if (longWork.atOnce(steps) === undefined) {
      const rest = longWork.run(steps, () => !this.#isStopped)
      this.#applying = this.#finish(rest, () => this.#options.applied(message))
    } else this.#options.applied(message)
  }

  /** Lets the entries wait for `work`. Call it while no entry is being applied. */
  pauseFor(work: Promise<void>): Promise<void> {
    this.#applying = this.#finish(work, () => undefined)
    return this.#applying
  }

  async #finish(work: Promise<unknown>, done: () => void): Promise<void> {
    const options = this.#options
    try {
      try {
        await work
      } finally {
        // In the same microtask as the rest: nobody may find the queue idle while it still holds entries.
        this.#applying = undefined
      }
      if (this.#isStopped) return
      done()
      const held = this.#held
      this.#held = []
      for (const later of held) this.add(later)
      options.resumed()
    } catch (error) {
      options.failed(error)
    }
  }

  /** Stops within a large entry, too: the next start applies it from the beginning. */
  stop(): void {
    this.#isStopped = true
  }

  /** Resolves when no entry is being applied. */
  async idle(): Promise<void> {
    while (this.#applying !== undefined) await this.#applying
  }
}
