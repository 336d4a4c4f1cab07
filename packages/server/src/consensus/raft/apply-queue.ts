import type { Backend } from '@etcd-ts/backend'
import { type Scheduler, type Task, invariant } from '@etcd-ts/platform'
import type { Entry } from '@etcd-ts/raft'
import type { EntryApplier } from './driven-parts.ts'

export interface ApplyQueueOptions {
  readonly scheduler: Scheduler
  readonly applier: EntryApplier
  readonly backend: Pick<Backend, 'isBacklogged' | 'drained'>
  /** Called when all entries of a batch have been applied. */
  applied(batch: readonly Entry[]): void
  /** Called after `applied` if applying took more than one event-loop iteration. */
  resumed(): void
  failed(error: unknown): void
}

/**
 * Applies committed entries in log order, normally synchronously. A large entry becomes a scheduler task, and later entries wait
 * until it is done. They also wait while the backend is backlogged. That is checked before each entry, because an entry's size
 * says nothing about how much it writes.
 */
export class ApplyQueue {
  readonly #options: ApplyQueueOptions
  /** Set while a large entry is applied, or entries wait for other work. */
  #applying: Promise<void> | undefined
  #held: (readonly Entry[] | Promise<void>)[] = []
  /** The position of the next entry in the batch that is being applied. */
  #next = 0
  /** Ends the wait for the backend or the WAL. */
  #stopWaiting: (() => void) | undefined
  readonly #stopping = new AbortController()

  constructor(options: ApplyQueueOptions) {
    this.#options = options
  }

  get isBusy(): boolean {
    return this.#applying !== undefined
  }

  add(entries: readonly Entry[]): void {
    invariant(entries.length > 0, 'a batch has entries')
    if (this.#applying !== undefined) {
      this.#held.push(entries)
      return
    }
    const { scheduler, applier } = this.#options
    this.#next = 0
    const task = applier.apply(this.#untilBacklogged(entries))
    const isDone = scheduler.runInline(task) !== undefined
    if (isDone && this.#next === entries.length) this.#options.applied(entries)
    else {
      const rest = this.#applyRest(entries, isDone ? undefined : task)
      this.#applying = this.#finish(rest, () => this.#options.applied(entries))
    }
  }

  *#untilBacklogged(entries: readonly Entry[]): Iterable<Entry> {
    const { backend } = this.#options
    while (this.#next < entries.length && !backend.isBacklogged()) yield entries[this.#next++]!
  }

  async #applyRest(entries: readonly Entry[], unfinished: Task<void> | undefined): Promise<void> {
    const { scheduler, applier, backend } = this.#options
    const { signal } = this.#stopping
    if (unfinished !== undefined) await scheduler.run(unfinished, { priority: 'raft', signal })
    while (this.#next < entries.length) {
      signal.throwIfAborted()
      await this.#untilStopped(backend.drained())
      await scheduler.run(applier.apply(this.#untilBacklogged(entries)), { priority: 'raft', signal })
    }
  }

  /** Holds entries back until `work` settles. No entry may be in the middle of being applied. */
  pauseFor(work: Promise<void>): Promise<void> {
    invariant(this.#applying === undefined, 'apply pauses only between two entries')
    this.#applying = this.#finish(work, () => undefined)
    return this.#applying
  }

  /** Holds back the entries that are added from now on, until `synced` has resolved. */
  holdUntil(synced: Promise<void>): void {
    if (this.#applying === undefined) void this.pauseFor(this.#untilStopped(synced))
    else {
      synced.catch((error: unknown) => this.#options.failed(error))
      this.#held.push(synced)
    }
  }

  #untilStopped(work: Promise<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#stopWaiting = resolve
      work.then(resolve, reject)
    })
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
      for (const later of held) {
        if (later instanceof Promise) this.holdUntil(later)
        else this.add(later)
      }
      options.resumed()
    } catch (error) {
      if (error !== signal.reason) options.failed(error)
    }
  }

  /** Also aborts a large entry midway. The next start applies that entry again from the beginning. */
  stop(): void {
    this.#stopping.abort()
    this.#stopWaiting?.()
  }

  /** Resolves when no entry is being applied. */
  async idle(): Promise<void> {
    while (this.#applying !== undefined) await this.#applying
  }
}
