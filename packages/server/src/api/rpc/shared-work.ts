import type { CallContext } from '@etcd-ts/grpc'
import type { Scheduler, Task } from '@etcd-ts/platform'
import { onBehalfOf } from './respond.ts'

type Caller = Pick<CallContext, 'ended'>

interface Queued {
  readonly callers: Caller[]
  readonly result: Promise<unknown>
}

/** Runs a task once for all callers that request it before it starts. After a restart, many clients list the same prefix. */
export class SharedWork {
  readonly #scheduler: Scheduler
  readonly #queued = new Map<string, Queued>()

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler
  }

  /**
   * @param name identifies the work: equal names must create equivalent tasks
   * @returns the same result object for all callers. Rejects with `CALLER_GONE` once all of them have ended
   */
  run<Result>(name: string, create: () => Task<Result>, caller: Caller): Promise<Result> {
    const queued = this.#queued
    const joined = queued.get(name)
    if (joined !== undefined) {
      joined.callers.push(caller)
      return joined.result as Promise<Result>
    }
    const callers = [caller]
    const allCallers = {
      get ended(): boolean {
        // The scheduler reads this just before the first step. A later caller must not join: it could miss a completed write.
        if (queued.get(name)?.callers === callers) queued.delete(name)
        return callers.every(({ ended }) => ended)
      },
    }
    const result = this.#scheduler.run(create(), onBehalfOf(allCallers))
    queued.set(name, { callers, result })
    return result
  }
}
