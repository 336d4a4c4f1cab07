/** Runs asynchronous critical sections one at a time, in the order in which they were requested. */
export class Mutex {
  #last: Promise<unknown> = Promise.resolve()
  #holder: object | undefined

  /** Whether a section of another holder is running. */
  excludes(holder: object): boolean {
    return this.#holder !== undefined && this.#holder !== holder
  }

  run<T>(work: () => Promise<T> | T, holder: object = work): Promise<T> {
    const done = this.#last.then(async () => {
      this.#holder = holder
      try {
        return await work()
      } finally {
        this.#holder = undefined
      }
    })
    // A failure is reported to the caller only. The next section runs regardless.
    this.#last = done.catch(() => undefined)
    return done
  }
}
