/** Finds the tasks of a queue that are next. queue-keys.ts describes the keys. */
import type { Limits } from '../etcd/calls.ts'
import type { Entry } from '../etcd/entry.ts'
import { EtcdError, type Reason } from '../etcd/errors.ts'
import { everything, prefix, range } from '../etcd/keys.ts'
import type { Store } from '../etcd/store.ts'

/**
 * A task keeps its place for this many attempts, so that a worker's restart does not reorder the queue. From then on,
 * its place is the revision of its last attempt: behind the tasks that were waiting then, and ahead of later ones.
 */
const ATTEMPTS_IN_PLACE = 3
/** The tasks in one transaction. Claiming each uses three of the 128 operations that a member allows by default. */
const BATCH = 32
/** With more ready tasks than this, checking the first ones is cheaper than listing all. */
const LONG_QUEUE = 4 * BATCH

const TASKS = { list: prefix('tasks/'), keysOnly: true, sort: 'created' } as const
const MARKS = [
  { list: prefix('attempts/') },
  { list: prefix('taken/'), keysOnly: true },
  { list: prefix('delayed/'), keysOnly: true },
] as const

type Marks = readonly [
  attempts: readonly Entry[],
  taken: readonly Entry<undefined>[],
  delayed: readonly Entry<undefined>[],
]

/** A task that no worker holds and that is not delayed. */
export interface Ready {
  readonly id: string
  /** The number of attempts so far. */
  readonly attempts: number
  /** The mod revision of `attempts/ID`; 0 if it does not exist. */
  readonly countedAt: number
}

/** The tasks that existed at a revision. Any other task comes after them. */
interface Listed {
  /** The create revision of each ID, oldest first. */
  readonly tasks: Map<string, number>
  readonly revision: number
}

export class QueueOrder {
  readonly #store: Store
  /** Kept while the queue is long, so that emptying it does not list it once per task. */
  #listed: Listed | undefined

  /** @param store the queue's prefix, with the codec `text` */
  constructor(store: Store) {
    this.#store = store
  }

  /** Waits until tasks can be taken, and returns the first of them, in order. */
  async next(limits: Limits): Promise<readonly Ready[]> {
    const known = this.#listed && (await this.#nextOf(this.#listed, limits).catch(ignoring('tooManyOps')))
    if (known !== undefined) return known
    for (;;) {
      const { results, revision } = await this.#store.txn({ do: [TASKS, ...MARKS] }, limits)
      const [tasks, ...marks] = results
      const listed = { tasks: new Map(tasks.map((task) => [idOf(task), task.created])), revision }
      const removed = marks[0].map(idOf).filter((id) => !listed.tasks.has(id))
      await this.#forgetAttempts(removed, limits).catch(ignoring('tooManyOps', 'permissionDenied'))
      const ready = firstReady(listed, marks)
      this.#listed = ready.length === LONG_QUEUE ? listed : undefined
      if (ready.length > 0) return ready.slice(0, BATCH)
      await this.#waitForTask(listed, limits)
    }
  }

  /** Returns undefined if the listing is too old to tell. */
  async #nextOf(listed: Listed, limits: Limits): Promise<readonly Ready[] | undefined> {
    const { results: marks } = await this.#store.txn({ do: MARKS }, limits)
    for (const batch of batchesOf(firstReady(listed, marks))) {
      const reads = batch.map(({ id }) => ({ list: range(`tasks/${id}`, `tasks/${id}\0`), keysOnly: true }))
      const { results } = await this.#store.txn({ do: reads }, limits)
      for (const [i, { id }] of batch.entries()) {
        if (results[i]![0]?.created !== listed.tasks.get(id)) listed.tasks.delete(id)
      }
      const ready = batch.filter(({ id }) => listed.tasks.has(id))
      if (ready.length > 0) return ready
    }
    return undefined
  }

  /** Waits for a change that may make a task ready, or for a compaction that may have hidden one. */
  async #waitForTask({ tasks, revision }: Listed, { signal }: Limits): Promise<void> {
    for await (const { events, gap } of this.#store.watch(everything, { signal, from: revision + 1 })) {
      if (gap) return
      for (const event of events) {
        if (event.key.startsWith('tasks/')) {
          if (event.type === 'put') return
          tasks.delete(idOf(event))
        } else if (event.type === 'delete' && tasks.has(idOf(event))) return
      }
    }
  }

  /** Deletes the counters of tasks that were removed without them, as by an operator or an earlier version. */
  async #forgetAttempts(ids: readonly string[], limits: Limits): Promise<void> {
    for (const batch of batchesOf(ids)) {
      const { results } = await this.#store.txn(
        {
          if: batch.map((id) => ({ key: `tasks/${id}`, exists: false })),
          do: batch.map((id) => ({ delete: `attempts/${id}` })),
        },
        limits,
      )
      // Another worker is ahead.
      if (results.every(({ deleted }) => deleted === 0)) return
    }
  }
}

/** The first `LONG_QUEUE` of the listed tasks that can be taken. */
function firstReady({ tasks, revision }: Listed, [counters, taken, delayed]: Marks): readonly Ready[] {
  const busy = new Set([...taken, ...delayed].map(idOf))
  const placed: (Ready & { readonly place: number })[] = []
  for (const counter of counters) {
    const id = idOf(counter)
    const created = tasks.get(id)
    if (created === undefined || busy.has(id)) continue
    const attempts = attemptsOf(counter)
    const place = attempts < ATTEMPTS_IN_PLACE ? created : counter.revision
    // A task that has moved since the listing may be behind tasks that are not in it.
    if (place <= revision) placed.push({ id, attempts, countedAt: counter.revision, place })
  }
  const counted = new Set(counters.map(idOf))
  const enough = placed.length + LONG_QUEUE
  for (const [id, place] of tasks) {
    if (placed.length === enough) break
    if (!busy.has(id) && !counted.has(id)) placed.push({ id, attempts: 0, countedAt: 0, place })
  }
  return placed.sort((a, b) => a.place - b.place).slice(0, LONG_QUEUE)
}

/** A malformed counter starts again, so that its task is still delivered. */
function attemptsOf({ value }: Entry): number {
  const attempts = Number(value)
  return Number.isSafeInteger(attempts) && attempts > 0 ? attempts : 0
}

function* batchesOf<Item>(items: readonly Item[]): Generator<readonly Item[], void, undefined> {
  for (let i = 0; i < items.length; i += BATCH) yield items.slice(i, i + BATCH)
}

/** The task that a key of the queue belongs to. */
export function idOf({ key }: { readonly key: string }): string {
  return key.slice(key.indexOf('/') + 1)
}

/** A rejection handler that turns the errors with these reasons into undefined. */
export function ignoring(...reasons: readonly Reason[]): (error: unknown) => undefined {
  return (error) => {
    if (!(error instanceof EtcdError && reasons.includes(error.reason))) throw error
  }
}
