import type { Scheduler } from '@etcd-ts/platform'
import type { Message } from '@etcd-ts/raft'
import type { EntryApplier } from './driven-parts.ts'

export interface ApplyQueueOptions {
  readonly scheduler: Scheduler
  readonly applier: EntryApplier
  /** Called when all entries of a message have been applied. */
  applied(message: Message): void
  /** Called after `applied` if applying took more than one event-loop iteration. */
  resumed(): void
  failed(error: unknown): void
}

/**
 * Applies committed entries in log order, normally synchronously. A large entry becomes a scheduler task, and later entries wait
 * until it is done.
 */
export class ApplyQueue {
  readonly #options: ApplyQueueOptions
  /** Set while a large entry is applied, or entries wait for other work. */
  #applying: Promise<void> | undefined
  #held: Message[] = []
  readonly #stopping = new AbortController()

  constructor(options: ApplyQueueOptions) {
    this.#options = options
  }

  get isBusy(): boolean {
    return this.#applying !== undefined
  }

  add(message: Message): void {
    if (this.#applying !== undefined) {
      this.#held.push(message)
      return
    }
    const { scheduler, applier } = this.#options
    const task = applier.apply(message.entries)
    if (scheduler.runInline(task) === undefined) {
      const rest = scheduler.run(task, { priority: 'raft', signal: this.#stopping.signal })
      this.#applying = this.#finish(rest, () => this.#options.applied(message))
    } else this.#options.applied(message)
  }

  /** Holds entries back until `work` settles. No entry may be in the middle of being applied. */
  pauseFor(work: Promise<void>): Promise<void> {
    this.#applying = this.#finish(work, () => undefined)
    return this.#applying
  }

  async #finish(work: Promise<unknown>, done: () => void): Promise<void> {
    const options = this.#options
    const { signal } = this.#stopping
    try {
      try {
        await work
      } finally {
        // This must share a microtask with the code below, or the queue would look idle while it still holds entries.
        this.#applying = undefined
      }
      if (signal.aborted) return
      done()
      const held = this.#held
      this.#held = []
      for (const later of held) this.add(later)
      options.resumed()
    } catch (error) {
      if (error !== signal.reason) options.failed(error)
    }
  }

  /** Also aborts a large entry midway. The next start applies that entry again from the beginning. */
  stop(): void {
    this.#stopping.abort()
  }

  /** Resolves when no entry is being applied. */
  async idle(): Promise<void> {
    while (this.#applying !== undefined) await this.#applying
  }
}
