/**
 * The keys of a queue, and the transactions that move a task between them.
 *
 * | key | exists | value |
 * | --- | --- | --- |
 * | `tasks/ID` | until the task is done or dead | the task |
 * | `taken/ID` | while a worker holds the task, on its lease | empty |
 * | `attempts/ID` | from the first attempt on; its version is the number of attempts | empty |
 * | `delayed/ID` | until the task may be retried, on a lease that is not renewed | empty |
 * | `dead/ID`, `reasons/ID` | while the task is a dead letter | the task, and the reason as text |
 *
 * Workers of earlier versions know only `tasks/` and `taken/`, which alone decide who holds a task.
 */
import { Code } from '@etcd-ts/grpc/call'
import type { Limits } from '../etcd/calls.ts'
import { EtcdError } from '../etcd/errors.ts'
import { everything, prefix } from '../etcd/keys.ts'
import type { Lease } from '../etcd/lease.ts'
import type { Store } from '../etcd/store.ts'
import type { Claim, Condition, Txn } from '../etcd/txn-types.ts'

/**
 * A task keeps its place for this many attempts, so that a worker's restart does not reorder the queue. From then on,
 * its place is the revision of its last attempt: behind the tasks that were waiting then, and ahead of later ones.
 */
const ATTEMPTS_IN_PLACE = 3
const REASON_LENGTH_MAX = 1_000

/** A task that no worker holds and that is not delayed. */
export interface Ready {
  readonly id: string
  /** The number of attempts so far. */
  readonly attempts: number
}

/** A task that this worker has claimed. */
export interface Taken {
  readonly id: string
  readonly attempt: number
  readonly lease: Lease
  /** The create revision of `taken/ID`. */
  readonly revision: number
}

/** A dead letter as it is stored. */
export interface Dead {
  readonly id: string
  readonly text: string
  readonly reason: string
}

export class QueueKeys {
  readonly #store: Store

  /** @param store the queue's prefix, with the codec `text` */
  constructor(store: Store) {
    this.#store = store
  }

  /** The tasks that can be taken, in order, and the revision at which they were read. */
  async ready(limits: Limits): Promise<{ readonly tasks: readonly Ready[]; readonly revision: number }> {
    const keysOf = (kind: string) => ({ list: prefix(`${kind}/`), keysOnly: true }) as const
    const { results, revision } = await this.#store.txn(
      { do: [keysOf('tasks'), keysOf('attempts'), keysOf('taken'), keysOf('delayed')] },
      limits,
    )
    const [tasks, attempts, taken, delayed] = results
    const ids = new Set(tasks.map(idOf))
    for (const id of attempts.map(idOf)) if (!ids.has(id)) await this.#forgetAttempts(id, limits)
    const busy = new Set([...taken, ...delayed].map(idOf))
    const counters = new Map(attempts.map((counter) => [idOf(counter), counter]))
    const placed = tasks.map((task) => {
      const id = idOf(task)
      const { version = 0, revision = 0 } = counters.get(id) ?? {}
      return { id, attempts: version, place: version < ATTEMPTS_IN_PLACE ? task.created : revision }
    })
    return { tasks: placed.filter(({ id }) => !busy.has(id)).sort((a, b) => a.place - b.place), revision }
  }

  /** Claims a task and counts the attempt. Returns undefined if the task has changed since it was `ready`. */
  async take({ id, attempts }: Ready, lease: Lease, limits: Limits): Promise<Taken | undefined> {
    const task = { id, attempt: attempts + 1, lease }
    try {
      const { succeeded, revision } = await this.#store.txn(
        {
          if: [
            { key: `tasks/${id}`, exists: true },
            { key: `taken/${id}`, exists: false },
            { key: `attempts/${id}`, version: attempts },
          ],
          do: [
            { put: `taken/${id}`, value: '', lease },
            { put: `attempts/${id}`, value: '' },
          ],
        },
        limits,
      )
      return succeeded ? { ...task, revision } : undefined
    } catch (error) {
      if (!isInDoubt(error)) throw error
      // Starting over would use up an attempt that no worker has seen.
      const taken = await this.#store.get(`taken/${id}`, limits)
      if (taken.lease !== lease.id) throw error
      return { ...task, revision: taken.created }
    }
  }

  /** Waits for any change to the queue after `revision`, or for a compaction that may have hidden one. */
  async changeAfter(revision: number, { signal }: Limits): Promise<void> {
    await this.#store.watch(everything, { signal, from: revision + 1 }).first()
  }

  /** Ends the task's lease when the task or its claim is deleted. */
  claim({ id, lease, revision }: Taken): Claim {
    this.#store.claim(`tasks/${id}`, lease, revision)
    return this.#store.claim(`taken/${id}`, lease, revision)
  }

  /** Removes a task that is done. Returns false if it is no longer held. */
  async remove(task: Taken, limits: Limits | undefined): Promise<boolean> {
    const { id } = task
    try {
      const { succeeded } = await this.#store.txn(
        {
          if: [held(task), { key: `tasks/${id}`, exists: true }],
          do: [{ delete: `tasks/${id}` }, { delete: `attempts/${id}` }],
        },
        limits,
      )
      return succeeded
    } catch (error) {
      if (!isInDoubt(error)) throw error
      const isRemoved = await this.#finishRemoving(task, limits).catch(() => undefined)
      if (isRemoved === undefined) throw error
      return isRemoved
    }
  }

  /** Keeps workers from taking a task for a while. */
  async delay(task: Claim & Pick<Taken, 'id'>, seconds: number, limits: Limits): Promise<void> {
    // `ifRevision` makes the put safe to retry after an unknown outcome.
    await this.#store.put(`delayed/${task.id}`, '', { ...limits, ttl: seconds, holding: task, ifRevision: 0 })
  }

  /** Makes a task a dead letter. Returns false if it is no longer held. */
  async bury(task: Taken, reason: string, limits: Limits | undefined): Promise<boolean> {
    const { id } = task
    do {
      const { value, revision } = await this.#store.get(`tasks/${id}`, limits)
      if (value === undefined) break
      const move: Txn<string> = {
        if: [held(task), { key: `tasks/${id}`, revision }],
        do: [
          { delete: `tasks/${id}` },
          { delete: `taken/${id}` },
          { delete: `attempts/${id}` },
          { put: `dead/${id}`, value },
          { put: `reasons/${id}`, value: reason.slice(0, REASON_LENGTH_MAX) },
        ],
      }
      if (await this.#move(move, () => this.#store.exists(`dead/${id}`, limits), limits)) return true
    } while (await this.#isHeld(task, limits))
    return false
  }

  /** The dead letters, oldest first. */
  async dead(limits: Limits): Promise<Dead[]> {
    const { results } = await this.#store.txn(
      { do: [{ list: prefix('dead/'), sort: 'created' }, { list: prefix('reasons/') }] },
      limits,
    )
    const reasons = new Map(results[1].map((entry) => [idOf(entry), entry.value]))
    return results[0].map((entry) => {
      const id = idOf(entry)
      return { id, text: entry.value, reason: reasons.get(id) ?? '' }
    })
  }

  /** Makes a dead letter a task. Returns false if there is none. */
  async requeue(id: string, limits: Limits | undefined): Promise<boolean> {
    for (;;) {
      const { value, revision, created } = await this.#store.get(`dead/${id}`, limits)
      if (value === undefined) return false
      const move: Txn<string> = {
        if: [{ key: `dead/${id}`, revision }],
        do: [{ delete: `dead/${id}` }, { delete: `reasons/${id}` }, { put: `tasks/${id}`, value }],
      }
      const isGone = async (): Promise<boolean> =>
        (await this.#store.get(`dead/${id}`, limits)).created !== created
      if (await this.#move(move, isGone, limits)) return true
    }
  }

  /** Deletes a dead letter. Returns false if there is none. */
  async discard(id: string, limits: Limits | undefined): Promise<boolean> {
    // Not a transaction, which etcd 3.4 rejects when it is out of space.
    const { deleted } = await this.#store.delete(`dead/${id}`, limits)
    await this.#store.delete(`reasons/${id}`, limits)
    return deleted > 0
  }

  /** Executes a transaction. After an unknown outcome, `hasMoved` tells whether it took effect. */
  async #move(
    move: Txn<string>,
    hasMoved: () => Promise<boolean>,
    limits: Limits | undefined,
  ): Promise<boolean> {
    try {
      return (await this.#store.txn(move, limits)).succeeded
    } catch (error) {
      if (isInDoubt(error) && (await hasMoved().catch(() => false))) return true
      throw error
    }
  }

  /** Follows a removal whose outcome is unknown. That includes etcd 3.4 out of space, which rejects all transactions. */
  async #finishRemoving(task: Taken, limits: Limits | undefined): Promise<boolean> {
    const { id } = task
    if (await this.#isHeld(task, limits)) {
      // Unfenced, but nothing is lost if another worker has just taken the task: it is done.
      await this.#store.delete(`tasks/${id}`, limits)
      return true
    }
    return (
      !(await this.#store.exists(`tasks/${id}`, limits)) && !(await this.#store.exists(`dead/${id}`, limits))
    )
  }

  async #isHeld({ id, revision }: Taken, limits: Limits | undefined): Promise<boolean> {
    return (await this.#store.get(`taken/${id}`, limits)).created === revision
  }

  /** Deletes the counter of a task that was removed without it, as by an operator or an earlier version. */
  async #forgetAttempts(id: string, limits: Limits): Promise<void> {
    await this.#store.txn(
      { if: [{ key: `tasks/${id}`, exists: false }], do: [{ delete: `attempts/${id}` }] },
      limits,
    )
  }
}

function held({ id, revision }: Taken): Condition<string> {
  return { key: `taken/${id}`, created: revision }
}

function idOf({ key }: { readonly key: string }): string {
  return key.slice(key.indexOf('/') + 1)
}

/** Whether a write may have been applied, and there is time left to find out. */
function isInDoubt(error: unknown): boolean {
  return error instanceof EtcdError && error.outcome === 'unknown' && error.code !== Code.DeadlineExceeded
}
