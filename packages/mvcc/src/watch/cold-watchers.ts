import { type Scheduler, type Task, type Wait, invariant } from '@etcd-ts/platform'
import type { Span } from './span.ts'
import type { Watcher } from './watcher.ts'

/** Bounds the memory of the spans that wait. Half of them are kept for formerly synced watchers. */
const SPANS_MAX = 8

/** Unsynced watchers that wait for the disk, in tasks of their own. The hub passes over them, so that no other waits with them. */
export class ColdWatchers {
  readonly #scheduler: Scheduler
  readonly #onEnded: (error?: unknown) => void
  readonly #bySubject = new Map<object, Watcher[]>()
  #spans = 0
  #generation = 0

  /** @param onEnded called when a task has ended or failed, and its watchers can be served again */
  constructor(scheduler: Scheduler, onEnded: (error?: unknown) => void) {
    this.#scheduler = scheduler
    this.#onEnded = onEnded
  }

  /** Sets a watcher aside for the length of a wait. Watchers with the same `subject` share one. */
  add(subject: object, watcher: Watcher, wait: Wait): void {
    watcher.coldTasks++
    const watchers = this.#bySubject.get(subject) ?? []
    if (watchers.push(watcher) > 1) return
    this.#bySubject.set(subject, watchers)
    this.#run(watchers, after(wait, []), () => this.#bySubject.delete(subject))
  }

  /** Takes the steps of a span. From its first wait on, they are a task of its own, or are dropped for lack of room. */
  *untilCold(span: Span, steps: Task<void>): Task<void> {
    let next = steps.next()
    try {
      for (; next.done !== true && next.value === undefined; next = steps.next()) yield
    } finally {
      if (next.value === undefined) steps.return() // releases its pin if it was cancelled
    }
    if (next.value === undefined) return
    span.narrow()
    const watchers = [...span.watchers]
    for (const watcher of watchers) watcher.coldAt = watcher.next
    if (!watchers.some((watcher) => this.isReady(watcher))) return void steps.return()
    for (const watcher of watchers) watcher.coldTasks++
    this.#spans++
    this.#run(watchers, after(next.value, steps), () => {
      this.#spans--
      steps.return()
    })
  }

  /** Whether a span may begin for a watcher: not while it waits for the disk, or for room to do so. */
  isReady({ coldTasks, graceMs, coldAt, next }: Watcher): boolean {
    return coldTasks === 0 && (coldAt !== next || this.#spans < (graceMs > 0 ? SPANS_MAX : SPANS_MAX / 2))
  }

  /** Cancels all tasks. Each is also cancelled once its watchers are all gone. */
  abort(): void {
    this.#generation++
  }

  #run(watchers: readonly Watcher[], task: Task<void>, cleanUp: () => void): void {
    const generation = this.#generation
    const isAborted = (): boolean =>
      generation !== this.#generation || watchers.every(({ state }) => state === 'gone')
    const signal = {
      get aborted() {
        return isAborted()
      },
      reason: undefined,
    }
    const end = (error: unknown): void => {
      try {
        cleanUp()
        for (const watcher of watchers) invariant(--watcher.coldTasks >= 0, 'a watcher counts its cold tasks')
      } catch (failure) {
        error ??= failure
      }
      this.#onEnded(error)
    }
    this.#scheduler.run(task, { priority: 'watch', signal }).then(end, end)
  }
}

function* after(wait: Wait, steps: Iterable<Wait | void>): Task<void> {
  yield wait
  yield* steps
}
