import type { Scheduler, Task, Wait } from '@etcd-ts/platform'
import type { Watcher } from './watcher.ts'

export interface ColdWatchersOptions {
  readonly scheduler: Scheduler
  /** Called when a task has ended, and its watchers can be served again. */
  released(): void
  failed(error: unknown): void
}

/** Bounds the memory of the spans of history that wait. Half of them are kept for formerly synced watchers. */
const SPANS_MAX = 8
const ABANDONED = new Error('the watchers are gone, or their history was replaced')

/**
 * Unsynced watchers that wait for the disk, in tasks of their own. The hub passes over them meanwhile, so that no other watcher
 * waits with them.
 */
export class ColdWatchers {
  readonly #options: ColdWatchersOptions
  readonly #bySubject = new Map<object, Watcher[]>()
  #spans = 0
  #generation = 0

  constructor(options: ColdWatchersOptions) {
    this.#options = options
  }

  /** Sets a watcher aside for the length of a wait. @param subject what it waits for. Watchers with the same one share a wait */
  add(subject: object, watcher: Watcher, wait: Wait): void {
    watcher.coldTasks++
    const others = this.#bySubject.get(subject)
    if (others !== undefined) return void others.push(watcher)
    const watchers = [watcher]
    this.#bySubject.set(subject, watchers)
    this.#run(watchers, after(wait, []), () => this.#bySubject.delete(subject))
  }

  /** Sets the watchers of a span aside, until its wait and its remaining steps are over. */
  addSpan(watchers: readonly Watcher[], wait: Wait, steps: Task<void>): void {
    for (const watcher of watchers) watcher.coldTasks++
    this.#spans++
    this.#run(watchers, after(wait, steps), () => {
      this.#spans--
      steps.return() // releases its pin if it was cancelled
    })
  }

  /** Whether a span may begin for a watcher. It is not known beforehand whether it will be cold. */
  hasRoomFor({ graceMs }: Watcher): boolean {
    return this.#spans < (graceMs > 0 ? SPANS_MAX : SPANS_MAX / 2)
  }

  /** The task is cancelled once its watchers are all gone. */
  #run(watchers: readonly Watcher[], task: Task<void>, ended: () => void): void {
    const generation = this.#generation
    const isAbandoned = (): boolean =>
      generation !== this.#generation || watchers.every(({ state }) => state === 'gone')
    const signal = {
      get aborted() {
        return isAbandoned()
      },
      reason: ABANDONED,
    }
    void this.#options.scheduler
      .run(task, { priority: 'watch', signal })
      .catch((error: unknown) => error === ABANDONED || this.#options.failed(error))
      .then(() => {
        ended()
        for (const watcher of watchers) watcher.coldTasks--
        this.#options.released()
      })
  }

  /** Cancels all tasks. */
  abort(): void {
    this.#generation++
  }
}

function* after(wait: Wait, steps: Iterable<Wait | void>): Task<void> {
  yield wait
  yield* steps
}
