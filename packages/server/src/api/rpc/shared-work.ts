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
    const queued = this.#queued.get(name)
    // Work whose callers have all ended may have been cancelled already.
    if (queued !== undefined && !haveEnded(queued.callers)) {
      queued.callers.push(caller)
      return queued.result as Promise<Result>
    }
    const callers = [caller]
    const allCallers = {
      get ended(): boolean {
        return haveEnded(callers)
      },
    }
    const result = this.#scheduler.run(this.#start(name, callers, create), onBehalfOf(allCallers))
    this.#queued.set(name, { callers, result })
    // A task that is cancelled in the queue never takes its first step.
    result.catch(() => this.#stopSharing(name, callers))
    return result
  }

  /**
   * Linearizability requires that sharing stops before the task is created. A read chooses its revision when it starts, so
   * a caller that joined later could miss a write that was acknowledged before it sent its request.
   */
  *#start<Result>(name: string, callers: Caller[], create: () => Task<Result>): Task<Result> {
    this.#stopSharing(name, callers)
    return yield* create()
  }

  #stopSharing(name: string, callers: Caller[]): void {
    if (this.#queued.get(name)?.callers === callers) this.#queued.delete(name)
  }
}

function haveEnded(callers: readonly Caller[]): boolean {
  return callers.every(({ ended }) => ended)
}
