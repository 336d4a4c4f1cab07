import { Condition, type Task } from '@etcd-ts/platform'

/** Keeps compactions from removing history that a reader still needs. A compaction that has started removing rows continues. */
export interface Pin {
  release(): void
}

export interface MovingPin extends Pin {
  /** Must be called whenever the reader may need less history than before. */
  moved(): void
}

/** The pins of a store. A compaction at revision R keeps everything that can be read at R or later, so only pins below R delay it. */
export class RevisionPins {
  readonly #readers = new Set<(revision: number) => boolean>()
  /** Notified when a pin has moved or was released. */
  readonly changed = new Condition()

  pin(pinned: number): Pin {
    return this.pinMoving((revision) => pinned < revision)
  }

  /** @param readsBelow whether the reader still needs history below a revision. Only a waiting compaction calls it */
  pinMoving(readsBelow: (revision: number) => boolean): MovingPin {
    this.#readers.add(readsBelow)
    return {
      moved: () => this.changed.notify(),
      release: () => {
        this.#readers.delete(readsBelow)
        this.changed.notify()
      },
    }
  }

  hasAnyBelow(revision: number): boolean {
    return [...this.#readers].some((readsBelow) => readsBelow(revision))
  }

  /** Runs a read with `revision` pinned from its first step to its last. */
  *read<Result>(task: Task<Result>, revision: number, signal: AbortSignal): Task<Result> {
    const pin = this.pin(revision)
    try {
      return yield* untilAborted(task, signal)
    } finally {
      pin.release()
    }
  }
}

/**
 * Wraps a task that is scheduled elsewhere, so that it throws the signal's reason instead of resuming after an abort.
 *
 * @param signal aborts when the store's rows are replaced or the store closes
 */
export function* untilAborted<Result>(task: Task<Result>, signal: AbortSignal): Task<Result> {
  for (;;) {
    const next = task.next()
    if (next.done === true) return next.value
    yield next.value
    signal.throwIfAborted()
  }
}
