/** Runs asynchronous critical sections one at a time, in the order in which they were requested. */
export class Mutex {
  #last: Promise<unknown> = Promise.resolve()

  run<T>(work: () => Promise<T> | T): Promise<T> {
    const done = this.#last.then(work)
    // A failure is reported to the caller only. The next section runs regardless.
    this.#last = done.catch(() => undefined)
    return done
  }
}
