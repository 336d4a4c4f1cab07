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
 * Tasks for whoever has time, the oldest first. One process works on each; if it dies or loses touch, another one gets the task.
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
 * All tasks are read to find the next one: it is made for hundreds that wait, not for millions.
 */
export class Queue<Read, Written> {
  readonly #tasks: Store<Read, Written>
  /** Both: `tasks/NAME`, and `taken/NAME` while somebody works on it, which ends with its worker. */
  readonly #all: Store

  /** @param store has nothing else below its prefix */
  constructor(store: Store<Read, Written>) {
    this.#tasks = store.at('tasks/')
    this.#all = store.at('', text)
  }

  /** Adds a task at the end. */
  add(value: Written, limits: Limits = {}): Promise<void> {
    return putNew(this.#tasks, value, limits)
  }

  /** Waits for a task that nobody works on, and takes it. */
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

/** A task that is ours until it is done or given back. */
export class Task<Value> implements AsyncDisposable {
  /** As it was added. */
  readonly value: Value
  /** Aborts when it is not ours any more. */
  readonly signal: AbortSignal
  readonly #queue: Store
  readonly #name: string
  readonly #lease: Lease

  /** @internal Programs get theirs from `Queue.take`. */
  constructor(queue: Store, name: string, value: Value, lease: Lease) {
    this.value = value
    this.signal = lease.signal
    this.#queue = queue
    this.#name = name
    this.#lease = lease
  }

  /** Takes it off the queue. @throws EtcdError `lost` when it may have been given to another one */
  async done(limits?: Limits): Promise<void> {
    const { succeeded } = await this.#queue.txn(
      {
        if: [{ key: `taken/${this.#name}`, lease: this.#lease }],
        do: [{ delete: `tasks/${this.#name}` }],
      },
      limits,
    )
    await this.#lease.revoke(limits)
    if (!succeeded) throw new EtcdError('lost', 'the task is not ours any more')
  }

  /** Leaves it to the next one who takes a task. */
  release(limits?: Limits): Promise<void> {
    return this.#lease.revoke(limits)
  }

  /** Alias of `release`. */
  giveBack(limits?: Limits): Promise<void> {
    return this.release(limits)
  }

  /** Gives it back, unless it is done. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.release()
  }
}
