import type { LongWork, Steps } from '@etcd-ts/platform'

/** Work that has not begun yet. */
interface Waiting {
  /** Whether each of its callers is still there. */
  readonly callers: (() => boolean)[]
  readonly result: Promise<unknown>
}

/** Does long work once for all who ask for it before it begins: after a restart, many clients read the same. */
export class SharedWork {
  readonly #longWork: LongWork
  readonly #waiting = new Map<string, Waiting>()

  constructor(longWork: LongWork) {
    this.#longWork = longWork
  }

  /**
   * Does `steps`, as `LongWork.run` does.
   *
   * @param name of the work: the same name stands for the same steps
   * @param isWanted whether the caller is still there
   * @returns the result, which is the same object for all callers; undefined when none of them was left
   */
  run<Result>(
    name: string,
    steps: () => Steps<Result>,
    isWanted: () => boolean,
  ): Promise<Result | undefined> {
    const waiting = this.#waiting.get(name)
    if (waiting !== undefined) {
      waiting.callers.push(isWanted)
      return waiting.result as Promise<Result | undefined>
    }
    const callers = [isWanted]
    const result = this.#longWork.run(steps(), () => {
      // Whoever comes after this first question is too late.
      if (this.#waiting.get(name)?.callers === callers) this.#waiting.delete(name)
      return callers.some((isWantedByOne) => isWantedByOne())
    })
    this.#waiting.set(name, { callers, result })
    return result
  }
}
