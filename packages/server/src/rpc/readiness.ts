export const NOT_READY = 'etcdserver: not ready: this member has not rejoined its cluster since it started'

/** Whether the member has joined its cluster since it started. It never becomes unready again. */
export class Readiness {
  readonly #ready = new AbortController()

  /** Aborts when the member becomes ready. */
  get signal(): AbortSignal {
    return this.#ready.signal
  }

  get isReady(): boolean {
    return this.#ready.signal.aborted
  }

  set(): void {
    this.#ready.abort()
  }
}
