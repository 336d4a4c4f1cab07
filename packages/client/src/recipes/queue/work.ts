/** The loop of `Queue.work`. */
import { Code } from '@etcd-ts/grpc/call'
import { isTransient } from '../../core/retry-policy.ts'
import type { AcquireOptions } from '../../etcd/acquire.ts'
import { EtcdError } from '../../etcd/errors.ts'
import { textOfError } from '../../etcd/invalid-value.ts'
import { isClosed, isLasting, isOversized } from '../../etcd/lasting-error.ts'
import type { Store } from '../../etcd/store.ts'
import { countOf } from '../../options/numbers.ts'
import { wait } from '../wait.ts'
import type { Task } from './task.ts'

/** The options of `Queue.work`. */
export interface WorkOptions {
  /** How many tasks are handled concurrently, at most 1,000. Default: 1. */
  readonly concurrency?: number | undefined
  /** How many seconds after this process dies its tasks are delivered again. Default: 10. */
  readonly ttl?: number | undefined
  /**
   * Stops the loop gracefully: it takes no more tasks, and finishes those that it holds. During an outage, that can
   * last until their leases have expired.
   */
  readonly signal?: AbortSignal | undefined
}

/** Runs the requests that claim a task. */
export type ClaimGuard = <Result>(claim: () => Promise<Result>) => Promise<Result>

interface Worker<Value> {
  readonly store: Pick<Store, 'within' | 'clientLog'>
  readonly take: (options: AcquireOptions, guard: ClaimGuard) => Promise<Task<Value>>
  readonly handler: (task: Task<Value>) => unknown
}

/** Each slot has a lease and a key, even while it is idle. */
const CONCURRENCY_MAX = 1_000
const PAUSE_MS = 1_000

export async function work<Value>(worker: Worker<Value>, options: WorkOptions): Promise<void> {
  const { concurrency = 1, ttl, signal } = options
  const length = countOf('concurrency', concurrency, 1)
  if (length > CONCURRENCY_MAX)
    throw new RangeError(`concurrency must be at most ${CONCURRENCY_MAX}, not ${length}`)
  if (signal?.aborted === true) return
  const slots = Array.from({ length }, () => new Slot(worker))
  const stop = (): void => slots.forEach((slot) => slot.stop())
  signal?.addEventListener('abort', stop)
  const results = await Promise.allSettled(slots.map((slot) => slot.run(ttl).finally(stop)))
  signal?.removeEventListener('abort', stop)
  for (const result of results)
    if (result.status === 'rejected' && !isClosed(result.reason)) throw result.reason
}

/** Handles one task after another. */
class Slot<Value> {
  readonly #worker: Worker<Value>
  readonly #cancel = new AbortController()
  #isStopping = false
  #isClaiming = false

  constructor(worker: Worker<Value>) {
    this.#worker = worker
  }

  async run(ttl: number | undefined): Promise<void> {
    const { store, take } = this.#worker
    const { signal } = this.#cancel
    for (let hasWarned = false; !signal.aborted;) {
      let task: Task<Value> | undefined
      try {
        task = await take({ ttl, signal }, (claim) => this.#guard(claim))
        await this.#handle(task)
        hasWarned = false
      } catch (error) {
        if (signal.aborted) return
        // A task that could not be released has still returned to the queue, with the end of its lease.
        if (!(error instanceof EtcdError) || (task === undefined && isFatal(error))) throw error
        if (!hasWarned) store.clientLog.warn(`a queue's worker keeps trying after: ${error.message}`)
        hasWarned = true
        await wait(store, { signal, timeoutMs: PAUSE_MS })
      }
    }
  }

  stop(): void {
    this.#isStopping = true
    if (!this.#isClaiming) this.#cancel.abort()
  }

  /** Defers a stop. If the program exited after cancelling a claim, the task would lose an attempt, perhaps its last. */
  async #guard<Result>(claim: () => Promise<Result>): Promise<Result> {
    this.#isClaiming = true
    try {
      return await claim()
    } finally {
      this.#isClaiming = false
      if (this.#isStopping) this.stop()
    }
  }

  async #handle(task: Task<Value>): Promise<void> {
    const { store, handler } = this.#worker
    try {
      await handler(task)
      await (task.givingUp ?? acknowledge(task))
    } catch (reason) {
      const [id, text] = [task.id, textOfError(reason)].map((each) => JSON.stringify(each))
      store.clientLog.warn(`attempt ${task.attempt} of the task ${id} failed: ${text}`)
      // The handler's own decision comes first. If that failed, the task is still held.
      await task.givingUp?.catch(() => undefined)
      await task.release({ reason })
    }
  }
}

/** Keeps trying while the task is held, or a timeout would turn finished work into a failed attempt. */
async function acknowledge(task: Task<unknown>): Promise<void> {
  while (!task.signal.aborted) {
    try {
      await task.done()
    } catch (error) {
      if (!(error instanceof EtcdError && isTransient(error))) throw error
    }
  }
}

/** `OutOfRange` means that the TTL is too large. */
function isFatal(error: EtcdError): boolean {
  return isLasting(error) || isOversized(error) || error.code === Code.OutOfRange
}
