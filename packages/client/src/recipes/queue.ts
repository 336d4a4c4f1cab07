import type { Limits } from '../etcd/calls.ts'
import { text } from '../etcd/codecs.ts'
import type { AcquireOptions } from '../etcd/acquire.ts'
import { EtcdError } from '../etcd/errors.ts'
import { everything, prefix } from '../etcd/keys.ts'
import type { Lease } from '../etcd/lease.ts'
import type { Store } from '../etcd/store.ts'
import { putNew } from './put-new.ts'
import { withLease } from './with-lease.ts'

/**
 * A FIFO work queue. Each task is held by one worker at a time, and is redelivered if that worker dies or loses its
 * connection for longer than its TTL.
 *
 * ```ts
 * const mails = new Queue(etcd.at('/mails/', json<Mail>()))
 * await mails.add({ to: 'ada@example.org' })
 *
 * const task = await mails.take()
 * await send(task.value, { signal: task.signal })
 * await task.done()
 * ```
 *
 * `take` reads all pending tasks, so the queue suits hundreds of them, not millions.
 */
export class Queue<Read, Written> {
  readonly #tasks: Store<Read, Written>
  /** Contains `tasks/NAME`, and `taken/NAME` on the worker's lease while the task is held. */
  readonly #all: Store

  /** @param store a dedicated prefix */
  constructor(store: Store<Read, Written>) {
    this.#tasks = store.at('tasks/')
    this.#all = store.at('', text)
  }

  /** Appends a task. */
  add(value: Written, limits: Limits = {}): Promise<void> {
    return putNew(this.#tasks, value, limits)
  }

  /** Waits for the oldest unclaimed task and claims it. */
  take(options: AcquireOptions = {}): Promise<Task<Read>> {
    return withLease(this.#all, options, async (lease, limits) => {
      for (;;) {
        const taken = this.#all.list(prefix('taken/'), { ...limits, keysOnly: true })
        const names = new Set((await taken.all()).map(({ key }) => key))
        const tasks = await this.#tasks.list(everything, { ...limits, sort: 'created' }).all()
        for (const { key: name, value } of tasks) {
          if (!names.has(`taken/${name}`) && (await this.#claim(name, lease, limits))) {
            return new Task(this.#all, name, value, lease)
          }
        }
        await this.#all.watch(everything, { ...limits, from: taken.revision! + 1 }).first()
      }
    })
  }

  async #claim(name: string, lease: Lease, limits: Limits): Promise<boolean> {
    const { succeeded } = await this.#all.txn(
      {
        if: [
          { key: `tasks/${name}`, exists: true },
          { key: `taken/${name}`, exists: false },
        ],
        do: [{ put: `taken/${name}`, value: '', lease }],
      },
      limits,
    )
    return succeeded
  }
}

/** A claimed task. It is held until `done` or `release` is called, or its lease is lost. */
export class Task<Value> implements AsyncDisposable {
  /** The value that was added. */
  readonly value: Value
  /** Aborts when the task is no longer held. */
  readonly signal: AbortSignal
  readonly #queue: Store
  readonly #name: string
  readonly #lease: Lease

  /** @internal Use `Queue.take`. */
  constructor(queue: Store, name: string, value: Value, lease: Lease) {
    this.value = value
    this.signal = lease.signal
    this.#queue = queue
    this.#name = name
    this.#lease = lease
  }

  /**
   * Acknowledges the task and removes it from the queue.
   *
   * @throws EtcdError `lost` if another worker may have claimed it
   */
  async done(limits?: Limits): Promise<void> {
    const { succeeded } = await this.#queue.txn(
      {
        if: [{ key: `taken/${this.#name}`, lease: this.#lease }],
        do: [{ delete: `tasks/${this.#name}` }],
      },
      limits,
    )
    await this.#lease.revoke(limits)
    if (!succeeded) throw new EtcdError('lost', 'the task is no longer held by this worker')
  }

  /** Returns the task to the queue for another worker. */
  release(limits?: Limits): Promise<void> {
    return this.#lease.revoke(limits)
  }

  /** Alias of `release`. */
  giveBack(limits?: Limits): Promise<void> {
    return this.release(limits)
  }

  /** Calls `release`, for `await using`. Has no effect after `done`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.release()
  }
}
