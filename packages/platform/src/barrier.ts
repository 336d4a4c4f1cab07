/** The part of an `EventEmitter` that calls its listeners. */
interface Emitter {
  emit(event: string | symbol, ...args: unknown[]): boolean
}

/**
 * Keeps an unexpected exception with the call or connection that was being served. Code that serves a client or a peer
 * is entered only through a barrier: from a socket's events, a timer, a promise, or a callback of Raft or the store.
 *
 * Raft, the WAL, apply and the backend never run behind one, because a failure there must stop the member.
 */
export class Barrier {
  /** Logs and counts an unexpected exception. */
  readonly report: (error: unknown) => void

  constructor(report: (error: unknown) => void) {
    this.report = report
  }

  /** Runs `work`. If it throws, reports that and calls `end`, which ends the call or connection. */
  run(work: () => void, end?: () => void): void {
    try {
      work()
    } catch (error) {
      this.fail(error, end)
    }
  }

  /** Like `run`, for a promise that nobody awaits. */
  watch(work: Promise<unknown>, end?: () => void): void {
    work.catch((error: unknown) => this.fail(error, end))
  }

  /** Like `run`, for all present and future listeners of `emitter`, and for an `error` event that has none. */
  guardEvents(emitter: Emitter, end: () => void): void {
    const emit = emitter.emit.bind(emitter)
    emitter.emit = (event, ...args) => {
      try {
        return emit(event, ...args)
      } catch (error) {
        this.fail(error, end)
        return true
      }
    }
  }

  /** What `run` does with an exception. Hot paths catch it themselves, which saves two closures. */
  fail(error: unknown, end?: () => void): void {
    this.report(error)
    if (end !== undefined) this.run(end)
  }
}
